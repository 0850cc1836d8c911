// Puts keys through Go's clientv3 and tells how long it took; the twin of Benchmarks/EtcdBenchmark.
//
//	clientv3 ENDPOINT COUNT IN-FLIGHT VALUE-BYTES [CA-FILE]
//	clientv3 ENDPOINT watch WATCHERS EVENTS
//	clientv3 ENDPOINT keep-alive | mirror | get | cache | cache-large | cache-updates COUNT
//	clientv3 ENDPOINT load | load-compared FILE
//	clientv3 ENDPOINT compared COUNT BATCH
//	clientv3 ENDPOINT values KEY
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io/ioutil"
	"os"
	"sort"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	check(err)
	return n
}

type keyValue struct{ Key, Value string }

func readPairs(path string) (pairs []keyValue) {
	text, err := ioutil.ReadFile(path)
	check(err)
	check(json.Unmarshal(text, &pairs))
	return pairs
}

// Writes the keys of a JSON file in transactions of 127 puts, without comparisons: the plainest form of an import.
func load(client *clientv3.Client, path string) {
	pairs := readPairs(path)
	var puts []clientv3.Op
	for i, pair := range pairs {
		puts = append(puts, clientv3.OpPut(pair.Key, pair.Value))
		if len(puts) == 127 || i == len(pairs)-1 {
			_, err := client.Txn(context.Background()).Then(puts...).Commit()
			check(err)
			puts = puts[:0]
		}
	}
}

// Does the work of the action import with parallel: true, which has eight transactions in flight.
// The keys of the file must be sorted.
func loadCompared(client *clientv3.Client, path string) {
	const batch, inFlight = 127, 8
	pairs := readPairs(path)
	inWorkers(inFlight, (len(pairs)+batch-1)/batch, func(index int) {
		some := pairs[index*batch:]
		if len(some) > batch {
			some = some[:batch]
		}
		writeDiffering(client, some)
	})
}

// Reads the range of some sorted pairs, and writes those that differ, if their keys have not changed since.
func writeDiffering(client *clientv3.Client, pairs []keyValue) {
	read, err := client.Get(context.Background(), pairs[0].Key, clientv3.WithRange(pairs[len(pairs)-1].Key+"\x00"))
	check(err)
	values, revisions := map[string]string{}, map[string]int64{}
	for _, found := range read.Kvs {
		values[string(found.Key)] = string(found.Value)
		revisions[string(found.Key)] = found.ModRevision
	}
	var unchanged []clientv3.Cmp
	var puts []clientv3.Op
	for _, pair := range pairs {
		if value, exists := values[pair.Key]; !exists || value != pair.Value {
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(pair.Key), "=", revisions[pair.Key]))
			puts = append(puts, clientv3.OpPut(pair.Key, pair.Value))
		}
	}
	written, err := client.Txn(context.Background()).If(unchanged...).Then(puts...).Commit()
	check(err)
	if !written.Succeeded {
		check(fmt.Errorf("a key has changed"))
	}
}

// Does the work of the action put: reads the keys, and writes them if they have not changed since, in batches.
func compared(client *clientv3.Client, count, batch int) {
	value := fmt.Sprint(time.Now().UnixNano())
	for first := 0; first < count; first += batch {
		var gets, puts []clientv3.Op
		for i := first; i < first+batch && i < count; i++ {
			key := fmt.Sprintf("compared/%d", i)
			gets, puts = append(gets, clientv3.OpGet(key)), append(puts, clientv3.OpPut(key, value))
		}
		read, err := client.Txn(context.Background()).Then(gets...).Commit()
		check(err)
		var unchanged []clientv3.Cmp
		for i, response := range read.Responses {
			var revision int64
			for _, pair := range response.GetResponseRange().Kvs {
				revision = pair.ModRevision
			}
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(string(gets[i].KeyBytes())), "=", revision))
		}
		written, err := client.Txn(context.Background()).If(unchanged...).Then(puts...).Commit()
		check(err)
		if !written.Succeeded {
			check(fmt.Errorf("a key has changed"))
		}
	}
}

// Prints each value that a key has had or gets. By default, clientv3 sends no probes, so it gets those of etcdctl.
func values(endpoint, key string) {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: []string{endpoint}, DialKeepAliveTime: 2 * time.Second, DialKeepAliveTimeout: 6 * time.Second})
	check(err)
	for update := range client.Watch(context.Background(), key, clientv3.WithRev(1)) {
		for _, event := range update.Events {
			fmt.Println(string(event.Kv.Value))
		}
	}
}

func main() {
	if len(os.Args) == 4 && os.Args[2] == "values" {
		values(os.Args[1], os.Args[3])
		return
	}
	if len(os.Args) > 3 {
		if _, err := strconv.Atoi(os.Args[2]); err != nil {
			client, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}})
			check(err)
			defer client.Close()
			if os.Args[2] == "load" {
				load(client, os.Args[3])
				return
			}
			if os.Args[2] == "load-compared" {
				loadCompared(client, os.Args[3])
				return
			}
			if os.Args[2] == "compared" {
				compared(client, number(os.Args[3]), number(os.Args[4]))
				return
			}
			events := 0
			if len(os.Args) > 4 {
				events = number(os.Args[4])
			}
			streams(client, os.Args[2], number(os.Args[3]), events)
			return
		}
	}
	if len(os.Args) < 5 {
		fmt.Fprintln(os.Stderr, "usage: clientv3 ENDPOINT COUNT IN-FLIGHT BYTES [CA]")
		os.Exit(64)
	}
	count, inFlight := number(os.Args[2]), number(os.Args[3])
	config := clientv3.Config{Endpoints: []string{os.Args[1]}}
	if len(os.Args) > 5 {
		pem, err := ioutil.ReadFile(os.Args[5])
		check(err)
		pool := x509.NewCertPool()
		pool.AppendCertsFromPEM(pem)
		config.TLS = &tls.Config{RootCAs: pool}
	}
	client, err := clientv3.New(config)
	check(err)
	defer client.Close()
	_, err = client.Get(context.Background(), "warm-up")
	check(err)
	bytes := make([]byte, number(os.Args[4]))
	for i := range bytes {
		bytes[i] = 'x'
	}
	value := string(bytes)

	times := make([]float64, count)
	start := time.Now()
	var workers sync.WaitGroup
	for worker := 0; worker < inFlight; worker++ {
		workers.Add(1)
		go func(first int) {
			defer workers.Done()
			for i := first; i < count; i += inFlight {
				began := time.Now()
				_, err := client.Put(context.Background(), fmt.Sprintf("benchmark/%d", i), value)
				check(err)
				times[i] = float64(time.Since(began).Nanoseconds()) / 1000
			}
		}(worker)
	}
	workers.Wait()
	seconds := time.Since(start).Seconds()
	sort.Float64s(times)
	fmt.Printf("{\"seconds\": %f, \"median_us\": %f}\n", seconds, times[count/2])
}
