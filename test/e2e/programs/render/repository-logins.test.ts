import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import type { StackConfig } from "../../../../src/core/config/agent-config.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { commitFiles, makeRepository } from "../../../support/git/git-repository.ts";
import { type GitServer, startGitServer } from "../../../support/git/git-server.ts";
import { LOGIN, SECRET_REF, secretReaderOf } from "../../../support/network/secrets.ts";
import {
  chart,
  configMap,
  type Files,
  folderWith,
  renderOnce,
} from "../../../support/stack/render-stack.ts";
import { childOf } from "../../../support/stack/stack-tree.ts";

const TENANT = { allow: { namespaces: ["default"] } };
const REFUSED = "its URL in children.allow.repositories";

let root: string;
let server: GitServer;
let commit: string;

beforeEach(async () => {
  root = await folderWith({ token: LOGIN.password });
  commit = await commitFiles(await makeRepository(join(root, "payroll.git")), {
    files: {
      "web/kustomization.yaml": "resources: [a.yaml]",
      "web/a.yaml": configMap("a"),
      ...chart("db", "db"),
    },
  });
  server = await startGitServer({ root, user: LOGIN.username, token: LOGIN.password });
  server.intercept = ({ url, headers }, response) => {
    if (url?.includes("/raw/") !== true) return false;
    return Boolean(response.writeHead(headers.authorization ? 200 : 404).end(configMap("a")));
  };
  return async () => server.close();
});

/** A child whose parent has a token for the server, both as its source's and in `source.credentials`. */
function child(spec: JsonObject, repositories: readonly string[] = []): StackConfig {
  const { host } = new URL(server.url);
  const login = { username: LOGIN.username, tokenFile: join(root, "token"), caFile: server.caFile };
  const source = {
    url: `${server.url}/platform.git`,
    ...login,
    submodules: true,
    allowHosts: [host, "127.0.0.1:1"],
    credentials: [{ host, ...login }],
  };
  const parent = { source, children: { allow: { repositories } } };
  return childOf(parent, { source: { path: "app" }, ...spec }).child;
}

/** Returns what the first error expects, or `read`. All stacks share their work folder. */
async function read(stack: StackConfig, files: Files, network: object = {}): Promise<string> {
  const workDir = join(root, "work", "db");
  const result = await renderOnce(files, { stack, network, workDir }).catch(String);
  if (typeof result === "string") return result;
  return result.problems[0]?.expected ?? (result.objects.length > 0 ? "read" : "nothing");
}

function resource(url: string): Files {
  return { "app/kustomization.yaml": `resources: ["${url}"]` };
}

function base(): Files {
  return resource(`${server.url}/payroll.git//web?ref=${commit}`);
}

function submodule(): Files {
  return {
    ".gitmodules": '[submodule "lib"]\npath = lib\nurl = ../payroll.git\n',
    lib: { submodule: commit },
    ...resource("../lib/web"),
  };
}

function rawFile(): Files {
  return resource(`${server.url}/payroll/raw/commit/${commit}/web/a.yaml`);
}

function gitChart(): JsonObject {
  const repository = `git+${server.url}/payroll.git`;
  return { helm: { chart: { repository, name: "db", version: commit } } };
}

const USES: [string, () => Files, (() => JsonObject)?][] = [
  ["base", base],
  ["submodule", submodule],
  ["file", rawFile],
  ["chart", () => ({ "app/notes.txt": "" }), gitChart],
];

test.each(USES)(
  "a tenant gets its parent's token for a %s only if it is listed",
  async (_, files, spec) => {
    const tenant = { ...spec?.(), ...TENANT };
    expect(await read(child({ ...spec?.() }), files())).toBe("read");
    expect(await read(child(tenant), files())).toContain(REFUSED);
    expect(await read(child(tenant, [`${server.url}/payroll`]), files())).toBe("read");
  },
);

test.each(USES)(
  "only the tenant that retains a repository reads its %s",
  async (_, files, spec) => {
    const tenant = child({ ...spec?.(), ...TENANT });
    const [used, usedAgain] = [new Set<string>(), new Set<string>()];
    expect(await read(tenant, files(), { retained: { repositories: "all", used } })).toBe("read");
    const repositories = [...used];
    expect(repositories.map((each) => each.replace(/\.git$/, ""))).toEqual([
      `${server.url}/payroll`,
    ]);
    expect(await read(tenant, files(), { retained: { repositories, used: usedAgain } })).toBe(
      "read",
    );
    expect(usedAgain, "a cached download counts too").toEqual(used);
    const sibling = { ...tenant, name: "cart" };
    const retained = { repositories: [`${server.url}/other`] };
    expect(await read(sibling, files())).toContain(REFUSED);
    expect(await read(sibling, files(), { retained })).toContain(REFUSED);
  },
);

test("a tenant reads a public repository that is not listed", async () => {
  await server.close();
  server = await startGitServer({ root });
  expect(await read(child(TENANT), base())).toBe("read");
});

test("a tenant's own Secret still serves its submodules", async () => {
  const url = `${server.url}/cart.git`;
  const stack = child({ ...TENANT, source: { url, path: "app", secretRef: SECRET_REF } }, [url]);
  const network = { readSecret: secretReaderOf({ login: LOGIN }) };
  const withSubmodules = { ...stack, source: { ...stack.source, submodules: true } };
  expect(await read(withSubmodules, submodule(), network)).toBe("read");
});

test("a tenant gets no SSH key for a repository that is not listed", async () => {
  const files = resource(`ssh://git@127.0.0.1:1/payroll.git//web?ref=${commit}`);
  expect(await read(child(TENANT), files)).toContain(REFUSED);
});

test("a pull request gets the token only where a merged commit has used it", async () => {
  const shared = { runningStacks: () => [], used: new Set<string>() };
  async function preview(spec: JsonObject, isMerged: boolean, files = base()): Promise<string> {
    return read(child(spec), files, { previews: { ...shared, isMerged } });
  }
  expect(await preview({}, false)).toContain(REFUSED);
  expect(await preview({}, false, rawFile())).toContain(REFUSED);
  expect(await preview(TENANT, true)).toContain(REFUSED);
  expect(await preview({}, false)).toContain(REFUSED);
  expect(await preview({}, true)).toBe("read");
  expect(await preview({}, false)).toBe("read");
  expect(await preview(TENANT, false)).toContain(REFUSED);
});
