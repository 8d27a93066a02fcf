// sweepload runs one workload of the sweep against one member and prints its figures as JSON, for load.ts.
//
// It uses the gRPC transport of etcd's Go client, and so its flow control, but not its retries: a failed request ends
// the program with the error. All figures are milliseconds.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

var (
	endpoint    = flag.String("endpoint", "", "host:port of the member")
	roundTripMs = flag.Int("roundTripMs", 0, "added to the measured connections")
	valueBytes  = flag.Int("valueBytes", 100, "size of a value")
	keys        = flag.Int("keys", 1, "keys under key/")
	count       = flag.Int("count", 1, "requests, events or listed keys")
	callers     = flag.Int("callers", 1, "concurrent requests")
	rate        = flag.Int("rate", 1, "puts per second beside a watcher")
	revision    = flag.Int64("revision", 0, "first revision of the history, or the one to compact")
	seed        = flag.Int64("seed", 1, "decides the order of keys")
	watchers    = flag.Int("watchers", 1, "watchers in a crowd")
	connections = flag.Int("connections", 1, "connections of a crowd")
	timeout     = flag.Duration("timeout", time.Minute, "for the whole work")
)

type figures map[string]float64

var works = map[string]func(context.Context) figures{
	"fill": fill, "puts": puts, "gets": gets, "list": list, "pages": pages, "hash": hash, "compaction": compaction,
	"watch": watch, "history": history, "crowd": crowd,
}

func main() {
	flag.Parse()
	work, ok := works[flag.Arg(0)]
	require(ok, "unknown work %q", flag.Arg(0))
	time.AfterFunc(*timeout, func() { require(false, "not done after %v", *timeout) })
	check(json.NewEncoder(os.Stdout).Encode(work(context.Background())))
}

var failing sync.Mutex

func require(condition bool, format string, args ...any) {
	if !condition {
		failing.Lock()
		fmt.Fprintf(os.Stderr, format+"\n", args...)
		os.Exit(1)
	}
}

func check(err error) {
	if err != nil {
		require(false, "%v", err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func msSince(began time.Time) float64 {
	return float64(time.Since(began).Microseconds()) / 1000
}

// parallel makes `total` calls, `width` at a time, and returns their duration.
func parallel(total, width int, call func(int)) float64 {
	began := time.Now()
	var next atomic.Int64
	var group sync.WaitGroup
	for range min(total, width) {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < total; i = int(next.Add(1)) - 1 {
				call(i)
			}
		})
	}
	group.Wait()
	return msSince(began)
}

func quantile(values []float64, share float64) float64 {
	slices.Sort(values)
	return values[int(float64(len(values))*share)]
}
