// Serves /repositories/<name>.git with `git http-backend`, and streams its answers. The password of a repository is
// the content of its file `token`, which is read at each request.
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { pipeline } from "node:stream";

const tls = { key: readFileSync("/server/tls.key"), cert: readFileSync("/server/ca.crt") };

createServer(tls, (request, response) => {
  const { pathname, search } = new URL(request.url, "https://git");
  if (!isAuthorized(pathname.split("/")[1], request.headers.authorization)) {
    response.writeHead(401, { "www-authenticate": 'Basic realm="git"' }).end();
    return;
  }
  const env = {
    PATH: "/usr/bin",
    GIT_PROJECT_ROOT: "/repositories",
    GIT_HTTP_EXPORT_ALL: "1",
    GIT_PROTOCOL: request.headers["git-protocol"],
    REMOTE_USER: "git",
    REQUEST_METHOD: request.method,
    PATH_INFO: pathname,
    QUERY_STRING: search.slice(1),
    CONTENT_TYPE: request.headers["content-type"],
    HTTP_CONTENT_ENCODING: request.headers["content-encoding"],
  };
  const backend = spawn("git", ["http-backend"], { env, stdio: ["pipe", "pipe", "inherit"] });
  pipeline(request, backend.stdin, () => {});
  pipeline(backend.stdout, withoutHead(response), response, () => {});
}).listen(443);

function isAuthorized(repository, header = "") {
  const password = Buffer.from(header.slice("Basic ".length), "base64").toString().split(":")[1];
  try {
    return password === readFileSync(`/repositories/${repository}/token`, "utf8").trim();
  } catch {
    return false;
  }
}

/** Moves the header lines of a CGI program's output to the response, and passes on the body. */
function withoutHead(response) {
  return async function* (chunks) {
    let head = Buffer.alloc(0);
    for await (const chunk of chunks) {
      if (response.headersSent) {
        yield chunk;
        continue;
      }
      head = Buffer.concat([head, chunk]);
      const end = head.indexOf("\r\n\r\n");
      if (end < 0) continue;
      const lines = head.subarray(0, end).toString().split("\r\n");
      const { Status = "200", ...headers } = Object.fromEntries(lines.map((l) => l.split(": ")));
      response.writeHead(Number.parseInt(Status, 10), headers);
      yield head.subarray(end + 4);
    }
  };
}
