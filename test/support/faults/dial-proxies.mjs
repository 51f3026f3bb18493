// Loaded into the node (NODE_OPTIONS --import). Sends its connections to peers through its own proxies, so
// that all nodes can know each other by the same addresses. TEST_PEER_PROXIES maps each peer's HOST:PORT to
// that of the proxy.
import net from 'node:net';

/** @type {Record<string, string>} */
const proxies = JSON.parse(process.env['TEST_PEER_PROXIES'] ?? '{}');
const { connect } = net;

Object.assign(net, {
  /** @param {net.TcpNetConnectOpts} options @param {() => void} [onConnect] */
  connect(options, onConnect) {
    const [host, port] = proxies[`${options.host}:${options.port}`]?.split(':') ?? [];
    return connect(host === undefined ? options : { ...options, host, port: Number(port) }, onConnect);
  },
});
