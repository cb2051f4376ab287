package oracle

// DecodeHeld is Decode that also reads the struct inside each of the message's fields with the key holds. A receiver
// decodes that struct in a second step, so the golden vectors treat it as plain bytes.
func (s *Spec) DecodeHeld(dir Direction, record []byte) (Record, *Mistake) {
	rec, mistake := s.Decode(dir, record)
	if mistake != nil {
		return rec, mistake
	}
	for _, f := range s.layoutOf(rec).fields {
		data, present := rec.Value[f.name].([]byte)
		if f.holds == nil || !present {
			continue
		}
		r := &reader{spec: s, m: s.named(rec.Message, rec.Form), dir: dir, buf: data, end: len(data), code: f.code}
		rec.Value[f.name] = r.layout(f.holds, f.name+".")
		r.finish(false, f.name)
		if r.mistake() != nil {
			return rec, r.mistake()
		}
	}
	return rec, nil
}
