// The Go client of etcd-logins.test.ts, which describes the output. Arguments: the CA's file, the password of the
// user app or "", and the addresses of the nodes.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.uber.org/zap"
)

func main() {
	ca, err := os.ReadFile(os.Args[1])
	must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	logs := zap.NewProductionConfig()
	logs.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	client, err := clientv3.New(clientv3.Config{
		Endpoints: os.Args[3:], TLS: &tls.Config{RootCAs: roots}, LogConfig: &logs,
		Username: "app", Password: os.Args[2],
	})
	must(err)
	ctx := context.Background()
	if os.Args[2] != "" {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(40))
		must(err)
		_, err = client.Put(ctx, "/leases/go", "", clientv3.WithLease(session.Lease()))
		must(err)
		must(concurrency.NewMutex(session, "/locks/go").Lock(ctx))
		go func() {
			<-session.Done()
			fmt.Println("lost")
		}()
	}
	for response := range client.Watch(ctx, "/quiet", clientv3.WithCreatedNotify()) {
		if response.Err() != nil {
			fmt.Println("ended", response.Err())
		} else if response.Created {
			fmt.Println("ready")
		}
		for _, event := range response.Events {
			fmt.Println("event", string(event.Kv.Value))
		}
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
