// A process of a fleet with etcd's own client: sdk-process.ts in Go. See fleet.ts for the order and the status.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.uber.org/zap"
)

const (
	sharedKey      = "shared"
	prefix         = "fleet/"
	reportInterval = 100 * time.Millisecond
	writeInterval  = 50 * time.Millisecond
	writeTimeout   = 2 * time.Second
	requestTimeout = 5 * time.Second
	retryDelay     = 250 * time.Millisecond
)

var order struct {
	Role     string
	Targets  []string
	StartsMs []int64
	TTLMs    int64
}

var status struct {
	sync.Mutex `json:"-"`
	Watching   int     `json:"watching"`
	Losses     int     `json:"losses"`
	Registered int     `json:"registered"`
	Deleted    int     `json:"deleted"`
	Change     int64   `json:"change"`
	Reached    int     `json:"reached"`
	ChangedAt  float64 `json:"changedAt"`
}

func main() {
	check(json.Unmarshal([]byte(os.Args[1]), &order))
	go report()
	if order.Role == "observer" {
		go watchRegistrations(connect(order.Targets))
		writeChanges()
		return
	}
	for index, startMs := range order.StartsMs {
		key := fmt.Sprintf("%s%d-%d", prefix, os.Getpid(), index)
		time.AfterFunc(time.Duration(startMs)*time.Millisecond, func() {
			client := connect(order.Targets)
			go keepRegistered(client, key)
			watchChanges(client)
		})
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func connect(targets []string) *clientv3.Client {
	// The client would log every retry, and thousands happen when a leader dies.
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	quiet.Sampling = nil
	// Without keepalive pings, a watch never leaves a frozen node. gRPC allows no interval below 10 s.
	client, err := clientv3.New(clientv3.Config{
		Endpoints:            targets,
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
		LogConfig:            &quiet,
	})
	check(err)
	return client
}

func keepRegistered(client *clientv3.Client, key string) {
	for ; ; time.Sleep(retryDelay) {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		lease, err := client.Grant(ctx, order.TTLMs/1000)
		cancel()
		if err != nil {
			continue
		}
		renewals, err := client.KeepAlive(context.Background(), lease.ID)
		check(err)
		if !register(client, key, lease.ID) {
			continue
		}
		// The client closes the channel when the lease has expired, or was not renewed within its TTL.
		for range renewals {
		}
		update(func() { status.Losses++ })
	}
}

// Returns false if the lease has expired. Retries keep the lease, because a put that timed out can still be applied and
// would otherwise move the key back to a lease that is no longer renewed.
func register(client *clientv3.Client, key string, lease clientv3.LeaseID) bool {
	for ; ; time.Sleep(retryDelay) {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		_, err := client.Put(ctx, key, "up", clientv3.WithLease(lease))
		cancel()
		if err == nil || err == rpctypes.ErrLeaseNotFound {
			return err == nil
		}
	}
}

func watchChanges(client *clientv3.Client) {
	batches := client.Watch(context.Background(), sharedKey, clientv3.WithCreatedNotify())
	<-batches
	update(func() { status.Watching++ })
	for batch := range batches {
		check(batch.Err())
		for _, event := range batch.Events {
			update(func() { countChange(event.Kv.Version) })
		}
	}
	log.Fatal("the watch of the shared key was closed")
}

func countChange(change int64) {
	if change < status.Change {
		return
	}
	if change > status.Change {
		status.Reached = 0
	}
	status.Change, status.ChangedAt = change, epochMs()
	status.Reached++
}

func watchRegistrations(client *clientv3.Client) {
	keys := map[string]bool{}
	for batch := range client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithRev(1)) {
		check(batch.Err())
		update(func() {
			for _, event := range batch.Events {
				if event.Type == clientv3.EventTypePut {
					keys[string(event.Kv.Key)] = true
				} else {
					delete(keys, string(event.Kv.Key))
					status.Deleted++
				}
			}
			status.Registered = len(keys)
		})
	}
	log.Fatal("the watch of the registrations was closed")
}

// Sends each change to one node after another until it is acknowledged; see sdk-process.ts.
func writeChanges() {
	var clients []*clientv3.Client
	for _, target := range order.Targets {
		clients = append(clients, connect([]string{target}))
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		change, err := strconv.ParseInt(lines.Text(), 10, 64)
		check(err)
		for attempt := 0; !isWritten(change); attempt++ {
			go attemptChange(clients[attempt%len(clients)], change)
			time.Sleep(writeInterval)
		}
	}
}

func attemptChange(client *clientv3.Client, change int64) {
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	isNext := clientv3.Compare(clientv3.Version(sharedKey), "=", change-1)
	// A failed condition is no error. It means that another attempt has succeeded.
	if _, err := client.Txn(ctx).If(isNext).Then(clientv3.OpPut(sharedKey, "changed")).Commit(); err != nil {
		return
	}
	update(func() {
		if status.Change < change {
			status.Change, status.ChangedAt = change, epochMs()
		}
	})
}

func isWritten(change int64) bool {
	status.Lock()
	defer status.Unlock()
	return status.Change >= change
}

func report() {
	reported := ""
	for range time.Tick(reportInterval) {
		status.Lock()
		line, err := json.Marshal(&status)
		status.Unlock()
		check(err)
		if string(line) != reported {
			fmt.Println(string(line))
		}
		reported = string(line)
	}
}

func update(change func()) {
	status.Lock()
	defer status.Unlock()
	change()
}

func epochMs() float64 { return float64(time.Now().UnixNano()) / 1e6 }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
