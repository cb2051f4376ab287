package config

import (
	"strings"

	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Values of the setting storage.
const (
	StorageLocal  = "local"
	StorageMemory = "memory"
)

// The data directory when none is named: the first that systemd has made for the service, else one in the working directory.
const (
	stateDirectory = "STATE_DIRECTORY"
	defaultDataDir = "./fitz-data"
)

// storage is ST-08 and S-34.
func (b *builder) storage() {
	c := b.config
	c.Storage, c.StreamErrorForm = b.enum(settings.SettingStorage), b.enum(settings.SettingStreamErrorForm)
	state, _, _ := strings.Cut(b.env(stateDirectory), ":")
	// At most one command is set.
	argument := b.flags.Check.Dir + b.flags.Restore.Dir + b.flags.Salvage.New + b.flags.Cluster.Init.Dir
	switch named := b.setting(settings.SettingDataDir); {
	case argument != "":
		c.DataDir = argument
	case named.text != "":
		c.DataDir, c.DataDirFrom = named.text, named.from
	case state != "":
		c.DataDir, c.DataDirFrom = state, stateDirectory
	default:
		c.DataDir = defaultDataDir
	}
	c.Backup, c.BackupIdentities = b.flags.Restore.File, b.flags.Restore.IdentityFiles
	c.RevocationsFrom = b.flags.Restore.RevocationsFrom
	c.SalvageFrom, c.KeepOlder = b.flags.Salvage.Dir, b.flags.Salvage.KeepOlder
	for _, p := range b.pairsOf(settings.SettingStreamRetention) {
		rule, err := stream.ParseRule(p.name, p.value)
		if err != nil {
			b.problem(p.from, "%s: %s: %v", settings.SettingStreamRetention.Name, p.name, err)
		}
		c.StreamRetention = append(c.StreamRetention, rule)
	}
}
