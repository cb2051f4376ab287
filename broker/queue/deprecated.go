package queue

import "github.com/fitzwire/fitz/generated/go/wire"

// CanControl reports whether the data format allows job control.
//
// Deprecated: Use Stores.
func (d *Domain) CanControl() bool { return d.Stores(wire.CapJobControl) }

// HasJobEndings reports whether the data format allows the capability job_endings.
//
// Deprecated: Use Stores.
func (d *Domain) HasJobEndings() bool { return d.Stores(wire.CapJobEndings) }

// CanSteer reports whether the data format allows job steering.
//
// Deprecated: Use Stores.
func (d *Domain) CanSteer() bool { return d.Stores(wire.CapJobSteering) }

// HasFlows reports whether the data format allows flows.
//
// Deprecated: Use Stores.
func (d *Domain) HasFlows() bool { return d.Stores(wire.CapFlows) }

// Controlled reports whether the job has an option that an older data format cannot store.
//
// Deprecated: The domain checks this when the job is sent.
func (j *Job) Controlled() bool { return j.needs() != 0 }
