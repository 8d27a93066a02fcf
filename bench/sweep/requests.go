// The workloads that consist of unary requests. `fill` writes the keys under key/, which the others read.
package main

import (
	"context"
	"fmt"
	"math/rand"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const pageKeys, pageBytes = 500, 8 << 20

var firstKey, keysEnd = []byte("key/"), []byte("key0")

func keyOf(prefix string, i int) []byte {
	return fmt.Appendf(nil, "%s/%08d", prefix, i)
}

func newValue() []byte {
	value := make([]byte, *valueBytes)
	rand.New(rand.NewSource(*seed)).Read(value)
	return value
}

func shuffledKeys() []int {
	return rand.New(rand.NewSource(*seed)).Perm(*keys)
}

// fill writes `count` of the keys in random order, so that a list finds them all over the file.
func fill(ctx context.Context) figures {
	kv, value, order := pb.NewKVClient(connect(ctx, 0)), newValue(), shuffledKeys()
	return figures{"duration": parallel(*count, *callers, func(i int) {
		must(kv.Put(ctx, &pb.PutRequest{Key: keyOf("key", order[i%*keys]), Value: value}))
	})}
}

func puts(ctx context.Context) figures {
	kv, value := pb.NewKVClient(connect(ctx, *roundTripMs)), newValue()
	return figures{"duration": parallel(*count, *callers, func(i int) {
		must(kv.Put(ctx, &pb.PutRequest{Key: keyOf("put", i), Value: value}))
	})}
}

func gets(ctx context.Context) figures {
	kv, order := pb.NewKVClient(connect(ctx, *roundTripMs)), shuffledKeys()
	return figures{"duration": parallel(*count, *callers, func(i int) {
		found := must(kv.Range(ctx, &pb.RangeRequest{Key: keyOf("key", order[i%*keys])})).Kvs
		require(len(found) == 1 && len(found[0].Value) == *valueBytes, "a get returned a wrong result")
	})}
}

// list reads the first `count` keys in one response.
func list(ctx context.Context) figures {
	kv := pb.NewKVClient(connect(ctx, *roundTripMs))
	began := time.Now()
	found := must(kv.Range(ctx, &pb.RangeRequest{Key: firstKey, RangeEnd: keyOf("key", *count)})).Kvs
	require(len(found) == *count, "a list has %d of %d keys", len(found), *count)
	return figures{"duration": msSince(began)}
}

// pages reads the same keys in pages, as an API server does.
func pages(ctx context.Context) figures {
	kv := pb.NewKVClient(connect(ctx, *roundTripMs))
	limit := int64(min(pageKeys, pageBytes / *valueBytes))
	request := &pb.RangeRequest{Key: firstKey, RangeEnd: keyOf("key", *count), Limit: limit}
	began, listed := time.Now(), 0
	for {
		page := must(kv.Range(ctx, request))
		listed += len(page.Kvs)
		if !page.More {
			break
		}
		request.Key = append(page.Kvs[len(page.Kvs)-1].Key, 0)
		if request.Revision == 0 {
			request.Revision = page.Header.Revision
		}
	}
	require(listed == *count, "the pages have %d of %d keys", listed, *count)
	return figures{"duration": msSince(began)}
}

func hash(ctx context.Context) figures {
	maintenance := pb.NewMaintenanceClient(connect(ctx, *roundTripMs))
	began := time.Now()
	must(maintenance.HashKV(ctx, &pb.HashKVRequest{}))
	return figures{"duration": msSince(began)}
}

func compaction(ctx context.Context) figures {
	kv := pb.NewKVClient(connect(ctx, *roundTripMs))
	began := time.Now()
	must(kv.Compact(ctx, &pb.CompactionRequest{Revision: *revision, Physical: true}))
	return figures{"duration": msSince(began)}
}
