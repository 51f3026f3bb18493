# The Python client of etcd-logins.test.ts, with the arguments of etcd-logins.go. The library uses one node, logs in
# once, and leaves it to the program to repeat a renewal or a watch while that node is away.
import queue
import sys
import threading
import time

import etcd3
import grpc

ca, password, address = sys.argv[1:4]


def connect():
    login = {'user': 'app', 'password': password} if password else {}
    options = [('grpc.max_reconnect_backoff_ms', 1000)]
    return etcd3.client(*address.split(':'), ca_cert=ca, grpc_options=options, **login)


def renew(held):
    while True:
        time.sleep(1)
        try:
            if held.refresh()[0].TTL <= 0:
                print('lost')
        except etcd3.exceptions.ConnectionFailedError:
            pass


if password:
    client = connect()
    lease, lock = client.lease(40), client.lock('python', ttl=40)
    client.put('/leases/python', '', lease=lease)
    assert lock.acquire()
    for each in lease, lock:
        threading.Thread(target=renew, args=[each], daemon=True).start()

# Only the stream of the watch uses the token of this client.
watcher, responses, revision, is_ready = connect().watcher, queue.Queue(), 1, False
while True:
    try:
        watcher.add_callback('/quiet', responses.put, start_revision=revision)
        if not is_ready:
            print('ready')
        is_ready = True
        while not isinstance(response := responses.get(), Exception):
            for event in response.events:
                print('event', event.value.decode())
                revision = event.mod_revision + 1
        raise response
    except grpc.RpcError as error:
        if error.code() != grpc.StatusCode.UNAVAILABLE:
            print('ended', error.details())
            break
        time.sleep(0.2)
