bounds:
  value_max: {default: 65535, unit: bytes, scope: record, chosen_by: peer, reaction: refuse, beyond: cannot be sent, because: the length has 16 bits}
  reply_max: {default: 65524, unit: bytes, scope: reply, chosen_by: local, reaction: end_page, beyond: never larger, because: a label must fit}
  frame_max: {default: 1048576, least: 1000, unit: bytes, scope: message, chosen_by: peer, operator_may_change: true, reaction: close, beyond: close, because: memory}
  records_max: {default: 16, unit: records, scope: message, chosen_by: peer, reaction: close, beyond: close, because: work}
  frames_max: {default: 100, unit: frames, scope: session, chosen_by: peer, reaction: close, beyond: close, because: memory}
  message_max: {default: 100, unit: bytes, scope: text, chosen_by: local, reaction: cut, beyond: cut, because: a text for people}
  close_max: {default: 20, unit: bytes, scope: text, chosen_by: local, reaction: cut, beyond: cut, because: a text for people}
  route_max: {default: 1000, unit: bytes, scope: route, chosen_by: peer, reaction: refuse, beyond: refused, because: memory}
  segments_max: {default: 8, unit: segments, scope: route, chosen_by: peer, reaction: refuse, beyond: refused, because: work}
  states_max: {default: 64, unit: states, scope: check, chosen_by: peer, reaction: refuse, beyond: denied, because: work}
  name_max: {default: 64, unit: bytes, scope: name, chosen_by: peer, reaction: refuse, codes: [DOOR_BAD], beyond: refused, because: memory}
  doors_max: {default: 50, unit: doors, scope: page, chosen_by: peer, reaction: clamp, beyond: less, because: less is valid}
  page_max: {default: 60000, unit: bytes, scope: page, chosen_by: local, reaction: end_page, beyond: the page ends, because: the rest follows}
  body_max: {default: 65000, minus: [route], unit: bytes, scope: note, chosen_by: peer, reaction: refuse, beyond: refused, because: it must fit}
  settle_ms: {default: 1000, unit: ms, scope: client, chosen_by: local, reaction: none, beyond: counts as there, because: it only measures}
  sessions_max: {default: 100, unit: sessions, scope: broker, share: true, chosen_by: peer, reaction: pause, beyond: they wait, because: memory}
  buffers_max: {default: 10, unit: buffers, scope: broker, no_share: {because: nothing fails without one}, chosen_by: peer, reaction: defer, beyond: small reads, because: memory}
