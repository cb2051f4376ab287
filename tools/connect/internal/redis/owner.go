package redis

import (
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ownerPrefix starts the name of the idle consumer that says for which tenant a group is read.
const ownerPrefix = "owner:"

// claim marks the group as the owner's, unless it is another tenant's. A server that is old, full or restricts the
// commands is still read, and the proof then says so.
func (s *source) claim() error {
	err := s.mark()
	s.unmarked = isReply(err) && (strings.HasPrefix(err.Error(), "ERR ") ||
		redis.HasErrorPrefix(err, "NOPERM") || redis.HasErrorPrefix(err, "OOM"))
	if s.unmarked {
		return nil
	}
	return err
}

func (s *source) mark() error {
	reply, err := s.replies.do("xinfo", "consumers", s.stream, s.group)
	if err != nil {
		return err
	}
	var marks []string
	for _, consumer := range objects(reply) {
		name, _ := consumer["name"].(string)
		if mark, isMark := strings.CutPrefix(name, ownerPrefix); isMark {
			if err := s.owner.Check(mark); err != nil {
				return err
			}
			marks = append(marks, mark)
		}
	}
	if !slices.Contains(marks, s.owner.Identity) {
		if _, err := s.replies.do("xgroup", "createconsumer", s.stream, s.group, ownerPrefix+s.owner.Identity); err != nil {
			return err
		}
	}
	for _, mark := range marks {
		if mark == s.owner.Identity {
			continue
		}
		if _, err := s.replies.do("xgroup", "delconsumer", s.stream, s.group, ownerPrefix+mark); err != nil {
			return err
		}
	}
	return nil
}
