types:
  watch_options:
    doc: The options of a watch.
    notes: {go: Nil means the defaults.}
    command: door.watch
    cancellable: true
    options:
      doors: {type: count, min: 1, max: doors_max, default: 10, doc: How many doors to watch.}
      wait: {type: duration, nullable: true, unset: forever, sdks: [go], doc: How long to wait.}
      side: {type: word, of: side, values: [in, out], default: in, doc: Which side to watch.}
  glance_options:
    doc: The options of a glance.
    takes: {watch_options: [side]}
