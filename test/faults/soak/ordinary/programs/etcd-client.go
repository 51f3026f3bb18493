// etcd's own client, with one login and one watch for the whole run. It counts under a lock, and the watch must report
// every number once. program.ts describes its argument and its output.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const key = "etcd/count"

func main() {
	var settings struct {
		Nodes []struct{ Client string }
		Login struct{ Tls, User, Password string }
	}
	must(json.Unmarshal([]byte(os.Args[1]), &settings))
	ca, err := os.ReadFile(settings.Login.Tls + "/ca.crt")
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	config := clientv3.Config{
		TLS: &tls.Config{RootCAs: roots}, Username: settings.Login.User, Password: settings.Login.Password,
	}
	for _, node := range settings.Nodes {
		config.Endpoints = append(config.Endpoints, "https://"+node.Client)
	}
	client, err := clientv3.New(config)
	must(err)
	go follow(client)
	go count(client)
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	<-stop
}

func follow(client *clientv3.Client) {
	last := 0
	for response := range client.Watch(context.Background(), key, clientv3.WithRev(1)) {
		must(response.Err())
		for _, event := range response.Events {
			value, _ := strconv.Atoi(string(event.Kv.Value))
			if value != last+1 {
				violation("the watch reported %d after %d", value, last)
			}
			last = value
			done("events of the Go client")
		}
	}
	violation("the watch ended")
}

// Keeps a session until its lease ends in an outage, and then takes a new one.
func count(client *clientv3.Client) {
	acknowledged := 0
	for ; ; time.Sleep(time.Second) {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
		if err != nil {
			failed()
			continue
		}
		for isAlive := true; isAlive; {
			select {
			case <-session.Done():
				isAlive = false
			case <-time.After(time.Second):
				if increment(session, &acknowledged) != nil {
					failed()
				}
			}
		}
	}
}

func increment(session *concurrency.Session, acknowledged *int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	mutex := concurrency.NewMutex(session, "etcd/lock")
	if err := mutex.Lock(ctx); err != nil {
		return err
	}
	read, err := session.Client().Get(ctx, key)
	if err != nil {
		return err
	}
	value, revision := 0, int64(0)
	for _, record := range read.Kvs {
		value, _ = strconv.Atoi(string(record.Value))
		revision = record.ModRevision
	}
	if value < *acknowledged {
		violation("read %d after %d was acknowledged", value, *acknowledged)
	}
	written, err := session.Client().Txn(ctx).
		If(mutex.IsOwner(), clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpPut(key, strconv.Itoa(value+1))).Commit()
	if err != nil {
		return err
	}
	if written.Succeeded {
		*acknowledged = value + 1
		done("locked writes of the Go client")
	}
	return mutex.Unlock(ctx)
}

func done(activity string) {
	fmt.Printf(`{"type":"done","activity":%q,"count":1}`+"\n", activity)
}

// The client logs the reason itself.
func failed() {
	fmt.Println(`{"type":"error","code":"any"}`)
}

func violation(format string, values ...interface{}) {
	fmt.Printf(`{"type":"violation","text":%q}`+"\n", fmt.Sprintf(format, values...))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
