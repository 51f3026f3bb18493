// The load generator for etcd: load.ts in Go, on etcd's own client. Same order, same lines, same result.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"math/rand"
	"os"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/pkg/transport"
	"go.uber.org/zap"
)

const keyCount = 100000
const zipfExponent = 0.99

// The values of transactions are cut from so many random bytes, which is more than a compressor remembers.
const noiseBytes = 32 << 20

type order struct {
	Targets      []string
	Operation    string
	PutShare     float64
	Keys         string
	FirstKey     int64
	KeySpace     int64
	ValueBytes   int
	Outstanding  int
	Clients      int
	PerSecond    float64
	TimeoutMs    float64
	TxnPuts      int64
	EarlyMs      float64
	WarmupMs     float64
	MeasureMs    float64
	Count        int64
	TellAcks     bool
	Watchers     int
	TLS          string
	RecordsCalls bool
}

type call struct {
	EndedAt   float64 `json:"endedAt"`
	LatencyMs float64 `json:"latencyMs"`
	IsOk      bool    `json:"isOk"`
}

type result struct {
	Seconds float64 `json:"seconds"`
	Early   int64   `json:"early"`
	Offered int64   `json:"offered"`
	Done    int64   `json:"done"`
	Failed  int64   `json:"failed"`
	P50Ms   float64 `json:"p50Ms"`
	P99Ms   float64 `json:"p99Ms"`
	MaxMs   float64 `json:"maxMs"`

	Events     int     `json:"events"`
	DelayP50Ms float64 `json:"delayP50Ms"`
	DelayP99Ms float64 `json:"delayP99Ms"`

	LastError string `json:"lastError"`
	Calls     []call `json:"calls,omitempty"`
}

type load struct {
	order
	clients []*clientv3.Client
	mutexes map[*clientv3.Client]*concurrency.Mutex
	values  []string
	zipf    []float64
	noise   string

	early      atomic.Int64
	earlyUntil time.Time

	measuring, ended                     atomic.Bool
	begun, offered, done, failed, unread atomic.Int64
	windowBegan, windowEnded             time.Time
	endOnce                              sync.Once
	out                                  sync.Mutex
	hearing                              sync.Mutex
	delays                               []float64

	recording sync.Mutex
	calls     []call
	lastError string
}

func main() {
	l := &load{mutexes: map[*clientv3.Client]*concurrency.Mutex{}}
	check(json.Unmarshal([]byte(os.Args[1]), &l.order))
	// It would log every retry, and thousands happen when a leader dies.
	quiet := zap.NewProductionConfig()
	quiet.Level = zap.NewAtomicLevelAt(zap.FatalLevel)
	config := clientv3.Config{Endpoints: l.Targets, DialTimeout: 5 * time.Second, LogConfig: &quiet}
	if l.TLS != "" {
		files := transport.TLSInfo{TrustedCAFile: l.TLS + "/ca.crt", CertFile: l.TLS + "/tls.crt", KeyFile: l.TLS + "/tls.key"}
		var err error
		config.TLS, err = files.ClientConfig()
		check(err)
	}
	for i := 0; i < l.Clients; i++ {
		client, err := clientv3.New(config)
		check(err)
		l.clients = append(l.clients, client)
		if l.Operation == "lock" {
			session, err := concurrency.NewSession(client)
			check(err)
			l.mutexes[client] = concurrency.NewMutex(session, "bench")
		}
	}
	for i := 0; i < 64; i++ {
		value := make([]byte, l.ValueBytes)
		rand.Read(value)
		l.values = append(l.values, string(value))
	}
	if l.TxnPuts > 0 {
		noise := make([]byte, noiseBytes+l.ValueBytes)
		rand.Read(noise)
		l.noise = string(noise)
	}
	if l.Keys == "zipf" {
		l.zipf = cumulated()
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		l.ended.Store(true)
	}()
	l.gatherWatchers()
	l.earlyUntil = time.Now().Add(ms(l.EarlyMs))
	time.AfterFunc(ms(l.WarmupMs), l.beginWindow)

	var latencies []float64
	if l.PerSecond > 0 {
		latencies = l.openLoop()
	} else {
		latencies = l.closedLoop()
	}
	l.endWindow()
	sort.Float64s(latencies)
	l.say(l.result(latencies))
}

func (l *load) beginWindow() {
	if l.ended.Load() {
		return
	}
	l.windowBegan = time.Now()
	l.measuring.Store(true)
	l.line("begin")
	time.AfterFunc(ms(l.MeasureMs), l.endWindow)
}

func (l *load) endWindow() {
	l.ended.Store(true)
	l.endOnce.Do(func() {
		l.measuring.Store(false)
		l.windowEnded = time.Now()
		l.line("end")
	})
}

func (l *load) isOver() bool {
	return l.ended.Load() || (l.Count > 0 && l.begun.Load() >= l.Count)
}

func (l *load) closedLoop() []float64 {
	var lanes sync.WaitGroup
	seen := make([][]float64, l.Outstanding)
	for lane := range seen {
		lanes.Add(1)
		go func(lane int) {
			defer lanes.Done()
			random := rand.New(rand.NewSource(time.Now().UnixNano() + int64(lane)))
			for !l.isOver() {
				if latency, ok := l.request(l.clients[lane%l.Clients], random, time.Time{}); ok {
					seen[lane] = append(seen[lane], latency)
				}
			}
		}(lane)
	}
	lanes.Wait()
	var all []float64
	for _, each := range seen {
		all = append(all, each...)
	}
	return all
}

// No more unanswered requests than one timeout brings: the others count as offered and refused.
func (l *load) openLoop() []float64 {
	var all []float64
	var lock sync.Mutex
	maxUnanswered := int64(math.Max(1000, l.PerSecond*l.TimeoutMs/1000))
	started := time.Now()
	for due := 0.0; !l.isOver(); time.Sleep(time.Millisecond) {
		for ; due < time.Since(started).Seconds()*l.PerSecond && !l.isOver(); due++ {
			dueAt := started.Add(ms(1000 * due / l.PerSecond))
			if l.unread.Load() >= maxUnanswered {
				l.record(dueAt, false)
				if l.measuring.Load() {
					l.offered.Add(1)
				}
				continue
			}
			l.unread.Add(1)
			go func(client *clientv3.Client) {
				defer l.unread.Add(-1)
				if latency, ok := l.request(client, nil, dueAt); ok {
					lock.Lock()
					all = append(all, latency)
					lock.Unlock()
				}
			}(l.clients[int(due)%l.Clients])
		}
	}
	for l.unread.Load() > 0 {
		time.Sleep(time.Millisecond)
	}
	return all
}

func (l *load) record(dueAt time.Time, isOk bool) {
	if !l.RecordsCalls {
		return
	}
	now := time.Now()
	l.recording.Lock()
	defer l.recording.Unlock()
	l.calls = append(l.calls, call{epochMs(now), now.Sub(dueAt).Seconds() * 1000, isOk})
}

// The latency in milliseconds, and whether it counts. Only an open loop sets dueAt.
func (l *load) request(client *clientv3.Client, random *rand.Rand, dueAt time.Time) (float64, bool) {
	number := l.begun.Add(1) - 1
	if l.measuring.Load() {
		l.offered.Add(1)
	}
	key := l.chooseKey(number, random)
	begun := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), ms(l.TimeoutMs))
	defer cancel()
	err := l.operate(ctx, client, number, keyOf(key))
	l.record(dueAt, err == nil)
	if err != nil {
		l.recording.Lock()
		l.lastError = err.Error()
		l.recording.Unlock()
		if l.measuring.Load() {
			l.failed.Add(1)
		}
		return 0, false
	}
	now := time.Now()
	if now.Before(l.earlyUntil) {
		l.early.Add(1)
	}
	if l.TellAcks {
		l.line(fmt.Sprintf("ack %d %.3f %.3f", key, epochMs(begun), epochMs(now)))
	}
	latency := float64(now.Sub(begun)) / float64(time.Millisecond)
	if !l.measuring.Load() || latency > l.TimeoutMs {
		return 0, false
	}
	l.done.Add(1)
	return latency, true
}

func (l *load) operate(ctx context.Context, client *clientv3.Client, number int64, key string) error {
	if l.TxnPuts > 0 {
		return l.putMany(ctx, client, number*l.TxnPuts)
	}
	if l.Operation == "put" || (l.PutShare > 0 && rand.Float64() < l.PutShare) {
		value := l.values[number%int64(len(l.values))]
		if l.Watchers > 0 {
			value = stamped(value)
		}
		_, err := client.Put(ctx, key, value)
		return err
	}
	if l.Operation == "lock" {
		if err := l.mutexes[client].Lock(ctx); err != nil {
			return err
		}
		return l.mutexes[client].Unlock(ctx)
	}
	var options []clientv3.OpOption
	if l.Operation == "localGet" {
		options = append(options, clientv3.WithSerializable())
	}
	_, err := client.Get(ctx, key, options...)
	return err
}

func (l *load) putMany(ctx context.Context, client *clientv3.Client, first int64) error {
	var puts []clientv3.Op
	for number := first; number < first+l.TxnPuts; number++ {
		offset := int(number) * l.ValueBytes % noiseBytes
		puts = append(puts, clientv3.OpPut(keyOf(l.chooseKey(number, nil)), l.noise[offset:offset+l.ValueBytes]))
	}
	_, err := client.Txn(ctx).Then(puts...).Commit()
	return err
}

// keyOf and scattered are those of keys.ts.
func keyOf(number int64) string { return fmt.Sprintf("key-%012d", number) }

func scattered(number int64) int64 { return int64(uint32(number) * 0x9e3779b1) }

// Many watchers of all keys in one client. Values begin with the time at which their put began.
func (l *load) gatherWatchers() {
	for i := 0; i < l.Watchers; i++ {
		changes := l.clients[0].Watch(context.Background(), "key-", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-changes
		go func() {
			for batch := range changes {
				l.hear(batch.Events)
			}
		}()
	}
}

func (l *load) hear(events []*clientv3.Event) {
	if !l.measuring.Load() {
		return
	}
	now := epochMs(time.Now())
	l.hearing.Lock()
	defer l.hearing.Unlock()
	for _, event := range events {
		begun := math.Float64frombits(binary.BigEndian.Uint64(event.Kv.Value))
		l.delays = append(l.delays, now-begun)
	}
}

func stamped(value string) string {
	stamp := make([]byte, 8)
	binary.BigEndian.PutUint64(stamp, math.Float64bits(epochMs(time.Now())))
	return string(stamp) + value[len(stamp):]
}

// A nil random: the shared one, which locks.
func (l *load) chooseKey(number int64, random *rand.Rand) int64 {
	draw := rand.Float64
	if random != nil {
		draw = random.Float64
	}
	switch l.Keys {
	case "sequential":
		if l.KeySpace > 0 {
			number %= l.KeySpace
		}
		return l.FirstKey + number
	case "scattered":
		return scattered(number)
	case "zipf":
		return int64(sort.SearchFloat64s(l.zipf, draw()*l.zipf[keyCount-1]))
	default:
		if l.KeySpace > 0 {
			return int64(draw() * float64(l.KeySpace))
		}
		return int64(draw() * keyCount)
	}
}

func cumulated() []float64 {
	sums := make([]float64, keyCount)
	sum := 0.0
	for rank := range sums {
		sum += 1 / math.Pow(float64(rank+1), zipfExponent)
		sums[rank] = sum
	}
	return sums
}

func (l *load) result(latencies []float64) result {
	l.hearing.Lock()
	defer l.hearing.Unlock()
	sort.Float64s(l.delays)
	return result{
		Events:     len(l.delays),
		DelayP50Ms: at(l.delays, 0.5),
		DelayP99Ms: at(l.delays, 0.99),
		Seconds:    l.windowEnded.Sub(l.windowBegan).Seconds(),
		Early:      l.early.Load(),
		Offered:    l.offered.Load(),
		Done:       l.done.Load(),
		Failed:     l.failed.Load(),
		P50Ms:      at(latencies, 0.5),
		P99Ms:      at(latencies, 0.99),
		MaxMs:      at(latencies, 1),
		LastError:  l.lastError,
		Calls:      l.calls,
	}
}

func at(sorted []float64, fraction float64) float64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[int(math.Max(0, math.Ceil(fraction*float64(len(sorted)))-1))]
}

func (l *load) say(value result) {
	text, err := json.Marshal(value)
	check(err)
	l.line(string(text))
}

func (l *load) line(text string) {
	l.out.Lock()
	defer l.out.Unlock()
	fmt.Println(text)
}

func ms(value float64) time.Duration { return time.Duration(value * float64(time.Millisecond)) }

func epochMs(at time.Time) float64 { return float64(at.UnixNano()) / 1e6 }

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
