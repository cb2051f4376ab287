package upstream

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

var (
	commitID   = regexp.MustCompile(`^[0-9a-f]{40}$`)
	releaseTag = regexp.MustCompile(`^v\d+\.\d+\.\d+$`)
	refName    = regexp.MustCompile(`^\w[\w./+-]*$`)
	missingRef = regexp.MustCompile(`find remote ref|not our ref`) // in git's error
	// hookVariable matches what git sets for a hook. It would direct every command to the user's repository.
	hookVariable = regexp.MustCompile(`^GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR|OBJECT_DIRECTORY)=`)
)

const refRemedy = "after #, name a branch, a tag or all 40 digits of a commit"

var errNoRef = errors.New("the repository lacks the ref")

// mirror is a bare repository that keeps what has been fetched from a URL.
type mirror struct{ dir, url string }

func (m mirror) git(args ...string) ([]byte, error) {
	return Git(append([]string{"--git-dir=" + m.dir}, args...)...)
}

func (m mirror) localRef(ref string) string {
	return fmt.Sprintf("refs/sources/%.12x", sha256.Sum256([]byte(m.url+"#"+ref)))
}

func (m mirror) has(revision string) bool {
	_, err := m.git("rev-parse", "--verify", revision)
	return err == nil
}

// fetch returns the local name of a ref. A release's tag and a commit never change, so they are fetched only once.
func (m mirror) fetch(ref string) (local string, err error) {
	local = m.localRef(ref)
	if (commitID.MatchString(ref) || releaseTag.MatchString(ref)) && m.has(local) {
		return local, nil
	}
	_, err = m.git("fetch", "--quiet", "--no-tags", "--depth=1", "--", m.url, "+"+ref+":"+local)
	if err != nil && missingRef.MatchString(err.Error()) {
		err = errNoRef
	}
	return local, err
}

// readGit reads one commit of a repository: that of the location's ref, or else the version's.
func (t *Tree) readGit(s Source, cache func() (string, error)) error {
	url, ref, hasRef := strings.Cut(s.expanded(), "#")
	if archiveName.MatchString(url) {
		return errors.New("an archive must be a local file; download it and name its path")
	}
	if hasRef && !refName.MatchString(ref) {
		return fmt.Errorf("%q is not a ref; %s", ref, refRemedy)
	}
	dir, err := cache()
	if err != nil {
		return err
	}
	if _, err := Git("init", "--quiet", "--bare", dir); err != nil {
		return err
	}
	m, local := mirror{dir, url}, ""
	if hasRef {
		local, err = m.fetch(ref)
	} else {
		local, t.Untagged, err = m.fetchVersion(s.Version, s.Fallback)
	}
	if errors.Is(err, errNoRef) {
		return fmt.Errorf("it has no %s; %s", ref, refRemedy)
	} else if err != nil {
		return err
	}
	command, log := gitCommand("--git-dir="+dir, "archive", "--format=tar", local)
	archive, err := command.StdoutPipe()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	err = t.readTar(archive)
	_ = archive.Close() // which stops git if the tree was rejected
	return cmp.Or(err, gitError(command.Wait(), log))
}

// Git runs git and returns its output. An error is one line.
func Git(args ...string) ([]byte, error) {
	command, log := gitCommand(args...)
	out, err := command.Output()
	return out, gitError(err, log)
}

func gitCommand(args ...string) (*exec.Cmd, *bytes.Buffer) {
	command, log := exec.Command("git", args...), new(bytes.Buffer)
	command.Env = append(slices.DeleteFunc(os.Environ(), hookVariable.MatchString), "LC_ALL=C")
	command.Stderr = log
	return command, log
}

func gitError(err error, log *bytes.Buffer) error {
	if err == nil {
		return nil
	}
	cause, _, _ := strings.Cut(log.String(), "\n\n") // general advice follows
	cause = strings.Join(strings.Fields(strings.ReplaceAll(cause, "\nfatal:", ";")), " ")
	return fmt.Errorf("git: %s", redact(cmp.Or(strings.TrimPrefix(cause, "fatal: "), err.Error())))
}
