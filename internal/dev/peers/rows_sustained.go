package main

// sustainedRound is the least time of a sustained round: 20 s by default. Shorter rounds let a server
// postpone its compactions to the pauses between them.
const sustainedRound = 50 // times the usual round

func sustainedRows() []row {
	return []row{
		{
			claim: claim{Name: "sustained-put", Work: "one PUT with sync, 64 clients, 20 s without a pause",
				Peer: redisSynced, Operation: "write", Durable: true},
			ours: on(fitzServer, sustaining(putFitz)), peer: on(flushing+redisServer, sustaining(setRedis)),
		},
		{
			claim: claim{Name: "sustained-append", Work: "commit of one record, 64 writers, 20 s without a pause",
				Peer: redisSynced, Operation: "record", Durable: true},
			ours: on(fitzServer, sustaining(appendFitz)), peer: on(flushing+redisServer, sustaining(addRedis)),
		},
	}
}

func sustaining(dial writerDialer) loader {
	return func(b *bench, s *server) (*load, error) {
		l, err := writing(dial, crowd, 1)(b, s)
		l.least = b.times(sustainedRound)
		return l, err
	}
}
