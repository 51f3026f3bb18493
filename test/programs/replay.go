// Makes the requests of well-known programs with etcd's own Go client, and prints each response in one line.
// The only argument is the address of a node with an empty store.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/mvcc/mvccpb"
	"go.uber.org/zap"
)

var (
	ctx    context.Context
	client *clientv3.Client
)

func main() {
	var cancel context.CancelFunc
	ctx, cancel = context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	client = must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:], LogConfig: &quiet}))
	kubernetes()
	vault()
	traefik()
	coreDNS()
	recipes()
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// Describes records without the ids of their leases, which each server chooses.
func records(kvs ...*mvccpb.KeyValue) (text string) {
	for _, kv := range kvs {
		if kv != nil {
			text += fmt.Sprintf("[%s=%s created %d changed %d version %d leased %t]",
				kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease != 0)
		}
	}
	return text
}

func get(what, key string, options ...clientv3.OpOption) *clientv3.GetResponse {
	got, err := client.Get(ctx, key, options...)
	if err != nil {
		fmt.Println(what, err)
		return nil
	}
	fmt.Println(what, got.Header.Revision, got.Count, got.More, records(got.Kvs...))
	return got
}

// Executes the operation if the comparison holds, and otherwise reads the key. Returns the revision.
func guarded(what, key string, comparison clientv3.Cmp, operation clientv3.Op) int64 {
	done := must(client.Txn(ctx).If(comparison).Then(operation).Else(clientv3.OpGet(key)).Commit())
	found := ""
	if !done.Succeeded {
		found = records(done.Responses[0].GetResponseRange().Kvs...)
	}
	fmt.Println(what, done.Header.Revision, done.Succeeded, found)
	return done.Header.Revision
}

func changedAt(key string, revision int64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(key), "=", revision)
}

// Prints the next events of a watch, however the server groups them.
func events(what string, watch clientv3.WatchChan, count int) {
	for count > 0 {
		response := <-watch
		check(response.Err())
		check(ctx.Err())
		for _, event := range response.Events {
			fmt.Println(what, event.Type, records(event.Kv, event.PrevKv))
			count--
		}
	}
}

// The storage layer of kube-apiserver: objects, lists in pages, the watch cache and the compactor.
func kubernetes() {
	const pods, web, marker = "/registry/pods/", "/registry/pods/default/web", "compact_rev_key"
	first := get("kubernetes: health", "health").Header.Revision
	status := must(client.Status(ctx, client.Endpoints()[0]))
	fmt.Println("kubernetes: status", status.Leader != 0, status.Errors)
	created := guarded("kubernetes: create", web, changedAt(web, 0), clientv3.OpPut(web, "1"))
	guarded("kubernetes: create again", web, changedAt(web, 0), clientv3.OpPut(web, "x"))
	updated := guarded("kubernetes: update", web, changedAt(web, created), clientv3.OpPut(web, "2"))
	guarded("kubernetes: stale update", web, changedAt(web, created), clientv3.OpPut(web, "x"))
	lease := must(client.Grant(ctx, 3660))
	for _, name := range []string{"a", "b", "c", "d"} {
		key := pods + "system/" + name
		guarded("kubernetes: create with a TTL", key, changedAt(key, 0), clientv3.OpPut(key, name, clientv3.WithLease(lease.ID)))
	}

	inRange, limit := clientv3.WithRange(clientv3.GetPrefixRangeEnd(pods)), clientv3.WithLimit(2)
	page := get("kubernetes: list", pods, inRange, limit)
	listed := page.Header.Revision
	guarded("kubernetes: delete", web, changedAt(web, updated), clientv3.OpDelete(web))
	for page.More {
		next := string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		page = get("kubernetes: continue", next, inRange, limit, clientv3.WithRev(listed))
	}
	get("kubernetes: count", pods, inRange, clientv3.WithCountOnly())

	withLeader := clientv3.WithRequireLeader(ctx)
	watchFrom := func(revision int64) clientv3.WatchChan {
		return client.Watch(withLeader, pods, clientv3.WithPrefix(), clientv3.WithRev(revision),
			clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	}
	watch := watchFrom(first + 1)
	events("kubernetes: watch", watch, 7)
	must(client.Revoke(ctx, lease.ID))
	events("kubernetes: end of the TTL", watch, 4)

	unused := clientv3.Compare(clientv3.Version(marker), "=", 0)
	now := guarded("kubernetes: compactor", marker, unused, clientv3.OpPut(marker, "0"))
	guarded("kubernetes: second compactor", marker, unused, clientv3.OpPut(marker, "0"))
	check(client.RequestProgress(withLeader))
	progress := <-watch
	fmt.Println("kubernetes: progress", progress.IsProgressNotify(), progress.Header.Revision)
	must(client.Compact(ctx, now))
	get("kubernetes: expired list", pods, inRange, limit, clientv3.WithRev(listed))
	expired := <-watchFrom(listed)
	fmt.Println("kubernetes: expired watch", expired.Err(), expired.CompactRevision)
}

// Vault's storage and its lock for high availability. After `Sync` the client uses the URLs of all members.
func vault() {
	const lock = "/vault/core/lock"
	check(client.Sync(ctx))
	must(client.Put(ctx, "/vault/secret/a", "1"))
	must(client.Put(ctx, "/vault/secret/b/c", "2"))
	get("vault: list", "/vault/secret/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	fmt.Println("vault: delete", must(client.Delete(ctx, "/vault/secret/a")).Deleted)

	active, standby := must(concurrency.NewSession(client)), must(concurrency.NewSession(client))
	acquire := func(session *concurrency.Session, name string) {
		mutex := concurrency.NewMutex(session, lock)
		check(mutex.Lock(ctx))
		must(client.Put(ctx, mutex.Key(), name, clientv3.WithLease(session.Lease())))
	}
	holder := func() { fmt.Printf("vault: holder %s\n", must(client.Get(ctx, lock, clientv3.WithFirstCreate()...)).Kvs[0].Value) }
	acquire(active, "first")
	inLine := client.Watch(ctx, lock, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-inLine
	acquired := make(chan bool)
	go func() { acquire(standby, "second"); acquired <- true }()
	<-inLine
	holder()
	check(active.Close())
	<-acquired
	holder()
	check(standby.Close())
}

// Traefik reads its configuration as a tree, and again after each change.
func traefik() {
	watch := client.Watch(ctx, "traefik", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-watch
	must(client.Put(ctx, "traefik/http/routers/a/rule", "Host(`a`)"))
	must(client.Put(ctx, "traefik/http/routers/b/rule", "Host(`b`)"))
	events("traefik: watch", watch, 2)
	get("traefik: tree", "traefik", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
}

// CoreDNS looks up a name as a prefix and then as a key, and takes the TTL of a record from its lease.
func coreDNS() {
	lease := must(client.Grant(ctx, 60))
	must(client.Put(ctx, "/skydns/local/db", `{"host":"10.0.0.1"}`, clientv3.WithLease(lease.ID)))
	get("coredns: prefix", "/skydns/local/db/", clientv3.WithPrefix())
	get("coredns: name", "/skydns/local/db")
	left := must(client.TimeToLive(ctx, lease.ID))
	fmt.Println("coredns: TTL", left.GrantedTTL, left.TTL > 50)
}

// Elections and software transactions of the package `concurrency`, which many other programs use.
func recipes() {
	session := must(concurrency.NewSession(client))
	election := concurrency.NewElection(session, "/leader")
	check(election.Campaign(ctx, "one"))
	observed := election.Observe(ctx)
	fmt.Printf("election: %s\n", (<-observed).Kvs[0].Value)
	check(election.Proclaim(ctx, "two"))
	fmt.Printf("election: %s\n", (<-observed).Kvs[0].Value)
	check(election.Resign(ctx))
	_, err := election.Leader(ctx)
	fmt.Println("election:", err)

	done := make(chan bool)
	for count := 0; count < 8; count++ {
		go func() {
			must(concurrency.NewSTM(client, func(stm concurrency.STM) error {
				stm.Put("tally", stm.Get("tally")+"|")
				return nil
			}))
			done <- true
		}()
	}
	for count := 0; count < 8; count++ {
		<-done
	}
	get("stm: tally", "tally")
}
