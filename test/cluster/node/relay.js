// Usage: relay.js SOCKET PORT
// Runs inside the node, whose network has no link to the host's. It offers the API server on a Unix socket.
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";

const [socket, port] = process.argv.slice(2);

createServer((client) => {
  const server = connect({ port: Number(port), host: "127.0.0.1", noDelay: true });
  pipeline(client, server, client, () => {});
}).listen(socket);
