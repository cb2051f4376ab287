package kind

import (
	"fmt"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
)

// Positioned is a SourceSpec whose server stores its position under the connector's name. Two tenants with that name
// would share the position, and each would miss what the other takes. So the source marks the position with its tenant's
// identity when it opens, and does not read one with another mark.
type Positioned interface {
	// For returns the source of the tenant with an identity.
	For(identity string) SourceSpec
}

// Owner is the tenant for which a Positioned source reads.
type Owner struct {
	Identity string
	replaces string // the identity of an earlier owner whose position it may take
}

// ReadOwner reads the setting take_over. The identity is left to Positioned.For.
func ReadOwner(f *fields.Map) Owner { return Owner{replaces: f.String("take_over", "")} }

// Check returns a denial if a position has the mark of another tenant. The empty mark is none.
func (o Owner) Check(mark string) error {
	if mark == "" || mark == o.Identity || mark == o.replaces {
		return nil
	}
	return Deny(fmt.Errorf("a connector of this name in another tenant or broker reads from this position, and each would "+
		"miss the other's messages: choose another name, or if that one is gone, add take_over: %.64q to the source", mark))
}
