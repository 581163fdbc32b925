package index

// periods are the lengths of the statistics buckets, in seconds.
var periods = [...]int64{60, 3600, 86400}

type bucketID struct{ seconds, start int64 }

// bucket holds the counts that the open database transaction adds to one period's statistics.
type bucket struct{ blocks, transactions, refused, transfers, size, maxSize, interval, maxInterval int64 }

// addStatistics adds a block to its periods.
func (s *state) addStatistics(time, transactions, refused, transfers, size, interval int64) {
	for _, seconds := range periods {
		id := bucketID{seconds, time - time%seconds}
		b := s.buckets[id]
		s.buckets[id] = bucket{
			b.blocks + 1, b.transactions + transactions, b.refused + refused, b.transfers + transfers,
			b.size + size, max(b.maxSize, size), b.interval + interval, max(b.maxInterval, interval),
		}
	}
}
