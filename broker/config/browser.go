package config

import (
	"fmt"
	"slices"
)

// blockedPorts are the "bad ports" of the Fetch standard, to which browsers refuse to connect.
var blockedPorts = []uint16{
	1, 7, 9, 11, 13, 15, 17, 19, 20, 21, 22, 23, 25, 37, 42, 43, 53, 69, 77, 79, 87, 95, 101, 102, 103, 104, 109, 110,
	111, 113, 115, 117, 119, 123, 135, 137, 139, 143, 161, 179, 389, 427, 465, 512, 513, 514, 515, 526, 530, 531, 532,
	540, 548, 554, 556, 563, 587, 601, 636, 989, 990, 993, 995, 1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061,
	6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080,
}

// warnOfBlockedPorts warns when browser origins are allowed on a port that browsers block. It is no
// error, because a proxy may publish the listener on another port.
func (b *builder) warnOfBlockedPorts() {
	if len(b.config.Origins) == 0 || b.config.Dev != nil { // which adds a port that they accept
		return
	}
	for _, l := range b.config.Listeners {
		if l.Transport == TransportWebSocket && slices.Contains(blockedPorts, l.Port) {
			b.config.Warnings = append(b.config.Warnings, fmt.Sprintf(
				"browser origins are allowed on port %d, which the Fetch standard blocks: Firefox and Node's built-in WebSocket "+
					"refuse to connect to it; choose another port with %s, such as 4180", l.Port, l.Change))
		}
	}
}
