// Keeps a cluster busy with etcd's own Go client until standard input ends. The arguments are the addresses of the nodes.
// Prints "ok" for every 40 rounds of calls, "failed: ..." for each failed call, and "wrong: ..." for a broken guarantee.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.uber.org/zap"
)

const workers = 8

var (
	client *clientv3.Client
	rounds atomic.Int64
	ending atomic.Bool
)

func main() {
	logs := zap.NewProductionConfig()
	logs.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	var err error
	client, err = clientv3.New(clientv3.Config{Endpoints: os.Args[1:], LogConfig: &logs})
	must(err)
	changes := client.Watch(context.Background(), "key/", clientv3.WithPrefix(), clientv3.WithRev(1))
	var group sync.WaitGroup
	for worker := 0; worker < workers; worker++ {
		group.Add(1)
		go func(worker int) {
			defer group.Done()
			for round := 0; !ending.Load(); round++ {
				call(fmt.Sprintf("key/%d/%d", worker, round))
			}
		}(worker)
	}
	io.Copy(io.Discard, os.Stdin)
	ending.Store(true)
	group.Wait()
	check(changes)
}

// Each key is written by one call, without a condition, so that a repeated write shows in its version.
func call(key string) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	report := func(_ any, err error) {
		if err != nil {
			fmt.Println("failed:", err)
		}
	}
	report(client.Put(ctx, key+"/put", ""))
	report(client.Txn(ctx).Then(clientv3.OpPut(key+"/txn", ""), clientv3.OpGet(key, clientv3.WithPrefix())).Commit())
	report(client.Get(ctx, key+"/put"))
	if rounds.Add(1)%40 == 0 {
		fmt.Println("ok")
	}
}

func check(changes clientv3.WatchChan) {
	_, err := client.Put(context.Background(), "key/last", "")
	must(err)
	stored, err := client.Get(context.Background(), "key/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	must(err)
	reported := map[string]bool{}
	for !reported["key/last"] {
		response := <-changes
		must(response.Err())
		for _, event := range response.Events {
			reported[string(event.Kv.Key)] = true
		}
	}
	for _, record := range stored.Kvs {
		if record.Version != 1 || !reported[string(record.Key)] {
			fmt.Printf("wrong: %s has version %d; watched: %t\n", record.Key, record.Version, reported[string(record.Key)])
		}
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
