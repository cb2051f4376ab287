package queue

import (
	"reflect"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
)

func TestEveryJobOptionAndQueueSettingHasAFlag(t *testing.T) {
	// A period is part of its rate's flag, as in --rate 100/5m.
	within := map[string]string{"RatePeriod": "Rate", "GroupRatePeriod": "GroupRate"}
	for set, flags := range map[reflect.Type]reflect.Type{
		reflect.TypeFor[fieldset.JobOptions]():     reflect.TypeFor[jobflags.Options](),
		reflect.TypeFor[fieldset.PolicySettings](): reflect.TypeFor[configureCmd](),
	} {
		for _, field := range reflect.VisibleFields(set) {
			name := strings.TrimPrefix(field.Name, "Has")
			if _, isPresence := set.FieldByName(name); !isPresence {
				name = field.Name
			}
			if other, found := within[name]; found {
				name = other
			}
			if flag, found := flags.FieldByName(name); !found || flag.Tag.Get("help") == "" {
				t.Errorf("%s has no flag for %s.%s", flags.Name(), set.Name(), field.Name)
			}
		}
	}
}
