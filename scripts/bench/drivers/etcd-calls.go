// The counterparts of the SDK's rows in calls.ts and zones.ts, on etcd's own client. For each order on standard
// input, it prepares one call, times it, checks it, and prints its latency in milliseconds.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// SETTLE_MS of calls/rounds.ts.
const settle = 2 * time.Millisecond
const ttlSeconds = 600

// etcd serves a new watch of a past revision, such as that of a waiter, only from a loop that runs every 100 ms.
const watchSync = 110 * time.Millisecond

type order struct {
	Call, Key, Value string
	Items            []struct{ Key, Value string }
}

var ctx = context.Background()

func main() {
	client, other := connect(), connect()
	// As etcd recommends, a client keeps one lease for all its locks.
	session, otherSession := must(concurrency.NewSession(client)), must(concurrency.NewSession(other))
	orders := json.NewDecoder(os.Stdin)
	for orders.More() {
		var o order
		check(orders.Decode(&o))
		fmt.Println(attempt(o, session, otherSession).Seconds() * 1000)
	}
}

func attempt(o order, session, otherSession *concurrency.Session) (latency time.Duration) {
	client, prefix := session.Client(), clientv3.WithPrefix()
	mutex, election := concurrency.NewMutex(session, o.Key), concurrency.NewElection(session, o.Key)
	timed := func(work func()) {
		time.Sleep(settle)
		begun := time.Now()
		work()
		latency = time.Since(begun)
	}
	put := func() { must(client.Put(ctx, o.Key, o.Value)) }
	putItems := func(options ...clientv3.OpOption) {
		var puts []clientv3.Op
		for _, item := range o.Items {
			puts = append(puts, clientv3.OpPut(item.Key, item.Value, options...))
		}
		isAbsent := clientv3.Compare(clientv3.Version(o.Key), "=", 0)
		expect(must(client.Txn(ctx).If(isAbsent).Then(puts...).Commit()).Succeeded)
	}
	expectValue := func(found *clientv3.GetResponse, err error) {
		expect(string(must(found, err).Kvs[0].Value) == o.Value)
	}
	expectKeys := func(count int) { expect(len(must(client.Get(ctx, o.Key, prefix)).Kvs) == count) }
	grant := func() clientv3.LeaseID { return must(client.Grant(ctx, ttlSeconds)).ID }

	switch o.Call {
	case "put":
		timed(put)
		expectValue(client.Get(ctx, o.Key))
	case "get":
		put()
		timed(func() { expectValue(client.Get(ctx, o.Key)) })
	case "secondGet":
		put()
		expectValue(client.Get(ctx, o.Key))
		timed(func() { expectValue(client.Get(ctx, o.Key)) })
	case "localGet":
		put()
		timed(func() { expectValue(client.Get(ctx, o.Key, clientv3.WithSerializable())) })
	case "scan":
		putItems()
		timed(func() { expectKeys(len(o.Items)) })
	case "deletePrefix":
		putItems()
		timed(func() { expect(must(client.Delete(ctx, o.Key, prefix)).Deleted == int64(len(o.Items))) })
	case "txn":
		timed(func() { putItems() })
		expectKeys(len(o.Items))
	case "transact":
		put()
		timed(func() {
			must(concurrency.NewSTM(client, func(tx concurrency.STM) error {
				tx.Put(o.Key, tx.Get(o.Key)+"!")
				return nil
			}))
		})
		o.Value += "!"
		expectValue(client.Get(ctx, o.Key))
	case "transactItems":
		putItems()
		timed(func() {
			must(concurrency.NewSTM(client, func(tx concurrency.STM) error {
				joined := ""
				for _, item := range o.Items {
					joined += tx.Get(item.Key)
				}
				tx.Put(o.Key, joined)
				return nil
			}))
		})
		o.Value = ""
		for _, item := range o.Items {
			o.Value += item.Value
		}
		expectValue(client.Get(ctx, o.Key))
	case "connectPutClose":
		timed(func() {
			fresh := connect()
			defer fresh.Close()
			must(fresh.Put(ctx, o.Key, o.Value))
		})
		expectValue(client.Get(ctx, o.Key))
	case "connectGetClose":
		put()
		timed(func() {
			fresh := connect()
			defer fresh.Close()
			expectValue(fresh.Get(ctx, o.Key))
		})
	case "putUntilWatched":
		watching, stop := context.WithCancel(ctx)
		defer stop()
		changes := otherSession.Client().Watch(watching, o.Key, clientv3.WithCreatedNotify())
		<-changes
		timed(func() {
			put()
			expect(string((<-changes).Events[0].Kv.Value) == o.Value)
		})
	case "grant":
		timed(func() { expect(grant() != clientv3.NoLease) })
	case "renew":
		lease := grant()
		timed(func() { expect(must(client.KeepAliveOnce(ctx, lease)).TTL == ttlSeconds) })
	case "revoke":
		lease := grant()
		putItems(clientv3.WithLease(lease))
		timed(func() { must(client.Revoke(ctx, lease)) })
		expectKeys(0)
	case "lock":
		timed(func() { check(mutex.Lock(ctx)) })
		expectKeys(1)
	case "lockAndUnlock":
		timed(func() {
			check(mutex.Lock(ctx))
			check(mutex.Unlock(ctx))
		})
		expectKeys(0)
	case "handOver":
		check(mutex.Lock(ctx))
		acquired := make(chan error)
		go func() { acquired <- concurrency.NewMutex(otherSession, o.Key).Lock(ctx) }()
		for must(client.Get(ctx, o.Key, prefix)).Count < 2 {
		}
		time.Sleep(watchSync)
		timed(func() {
			check(mutex.Unlock(ctx))
			check(<-acquired)
		})
		expectKeys(1)
	case "campaignAndResign":
		timed(func() {
			check(election.Campaign(ctx, o.Value))
			check(election.Resign(ctx))
		})
		expectKeys(0)
	case "proclaim":
		check(election.Campaign(ctx, "first"))
		timed(func() { check(election.Proclaim(ctx, o.Value)) })
		expectValue(election.Leader(ctx))
	case "leader":
		check(election.Campaign(ctx, o.Value))
		timed(func() { expectValue(election.Leader(ctx)) })
	default:
		panic("no call " + o.Call)
	}
	return latency
}

func connect() *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:], DialTimeout: 5 * time.Second}))
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func expect(isTrue bool) {
	if !isTrue {
		panic("the call has not done its work")
	}
}
