package schedule

import "github.com/fitzwire/fitz/generated/go/wire"

// Install gives a tenant a definition as loading does, without the checks of a request.
func (d *Domain) Install(number uint32, e wire.ScheduleEntry) {
	def, _, _ := define(e, nil)
	d.With(number, func(f *family) {
		f.count, f.bytes = f.count+1, f.bytes+def.charge()
		f.intervals += def.intervals()
		f.install(def.route.Path(), def)
	})
}
