package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/mirror"
)

var hundredBytes = strings.Repeat("x", 100)

type tenant struct {
	Name     string   `json:"name"`
	Region   string   `json:"region"`
	Rate     int      `json:"rate"`
	Enabled  bool     `json:"enabled"`
	Features []string `json:"features"`
}

type document struct {
	Name  string   `json:"name"`
	Lines []string `json:"lines"`
}

// Keeps the tenants of a prefix in a map while it writes them, and returns when the map has the last update.
func cacheUpdates(client *clientv3.Client, count int) (start time.Time) {
	ctx := context.Background()
	values := make([]string, 1000)
	for i := range values {
		values[i] = fmt.Sprintf(`{"name":"tenant-%d","region":"eu","rate":1,"enabled":true,"features":["a"]}`, i)
	}
	updates := client.Watch(ctx, "updated/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-updates
	var lock sync.Mutex
	tenants := map[string]tenant{}
	complete := make(chan bool)
	go func() {
		for seen := 0; seen < count; {
			update := <-updates
			check(update.Err())
			for _, event := range update.Events {
				var value tenant
				check(json.Unmarshal(event.Kv.Value, &value))
				lock.Lock()
				tenants[string(event.Kv.Key[len("updated/"):])] = value
				lock.Unlock()
			}
			seen += len(update.Events)
		}
		close(complete)
	}()
	start = time.Now()
	inParallel(count, func(i int) {
		_, err := client.Put(ctx, fmt.Sprintf("updated/%d", i%1000), values[i%1000])
		check(err)
	})
	<-complete
	return start
}

// Carries out count calls, 64 of them at a time.
func inParallel(count int, call func(index int)) {
	inWorkers(64, count, call)
}

func inWorkers(inFlight, count int, call func(index int)) {
	var workers sync.WaitGroup
	for worker := 0; worker < inFlight; worker++ {
		workers.Add(1)
		go func(first int) {
			defer workers.Done()
			for i := first; i < count; i += inFlight {
				call(i)
			}
		}(worker)
	}
	workers.Wait()
}

// What streams do, and answers that are large; the twin of Benchmarks/EtcdBenchmark/Streams.swift.
func streams(client *clientv3.Client, what string, count int, events int) {
	ctx := context.Background()
	_, err := client.Get(ctx, "warm-up")
	check(err)
	var start time.Time
	done := 0
	switch what {
	case "watch":
		var watchers sync.WaitGroup
		for i := 0; i < count; i++ {
			updates := client.Watch(ctx, "watched/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
			<-updates
			watchers.Add(1)
			go func() {
				defer watchers.Done()
				for seen := 0; seen < events; {
					update := <-updates
					check(update.Err())
					seen += len(update.Events)
				}
			}()
		}
		start = time.Now()
		inParallel(events, func(i int) {
			_, err := client.Put(ctx, fmt.Sprintf("watched/%d", i%100), hundredBytes)
			check(err)
		})
		watchers.Wait()
		done = count * events
	case "keep-alive":
		leases := make([]clientv3.LeaseID, count)
		inParallel(count, func(i int) {
			answer, err := client.Grant(ctx, 60)
			check(err)
			leases[i] = answer.ID
		})
		rand.Shuffle(count, func(i, j int) { leases[i], leases[j] = leases[j], leases[i] })
		start = time.Now()
		var renewed sync.WaitGroup
		for _, lease := range leases {
			answers, err := client.KeepAlive(ctx, lease)
			check(err)
			renewed.Add(1)
			go func() {
				defer renewed.Done()
				if <-answers == nil {
					check(fmt.Errorf("a lease was lost"))
				}
			}()
		}
		renewed.Wait()
		done = count
	case "mirror":
		start = time.Now()
		answers, errors := mirror.NewSyncer(client, "many/", 0).SyncBase(ctx)
		for answer := range answers {
			done += len(answer.Kvs)
		}
		check(<-errors)
	case "get":
		start = time.Now()
		answer, err := client.Get(ctx, "many/", clientv3.WithPrefix())
		check(err)
		done = len(answer.Kvs)
	case "cache":
		start = time.Now()
		answer, err := client.Get(ctx, "tenants/", clientv3.WithPrefix())
		check(err)
		tenants := make(map[string]tenant, len(answer.Kvs))
		for _, pair := range answer.Kvs {
			var value tenant
			check(json.Unmarshal(pair.Value, &value))
			tenants[string(pair.Key[len("tenants/"):])] = value
		}
		done = len(tenants)
	case "cache-large":
		start = time.Now()
		answer, err := client.Get(ctx, "documents/", clientv3.WithPrefix())
		check(err)
		documents := make(map[string]document, len(answer.Kvs))
		for _, pair := range answer.Kvs {
			var value document
			check(json.Unmarshal(pair.Value, &value))
			documents[string(pair.Key[len("documents/"):])] = value
		}
		done = len(documents)
	case "cache-updates":
		start = cacheUpdates(client, count)
		done = count
	default:
		fmt.Fprintln(os.Stderr, "there is no benchmark", what)
		os.Exit(64)
	}
	fmt.Printf("{\"done\": %d, \"seconds\": %f}\n", done, time.Since(start).Seconds())
}
