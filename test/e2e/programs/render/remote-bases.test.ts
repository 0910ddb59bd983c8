import { join } from "node:path";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { commitFiles, git, makeRepository } from "../../../support/git/git-repository.ts";
import { type GitServer, startGitServer } from "../../../support/git/git-server.ts";
import { startSshServer } from "../../../support/git/ssh-server.ts";
import {
  chart as chartFiles,
  configMap,
  type Files,
  folderWith,
  renderOnce,
} from "../../../support/stack/render-stack.ts";

const EXPECTED_BUILD = {
  errors: [],
  objects: [{ metadata: { name: "prod-a" }, data: { value: "tagged" } }],
};

let server: GitServer;
let repository: string;
let commit: string;
let options: { source: object; variables: Record<string, string>; workDir: string };

beforeEach(async () => {
  const root = await folderWith({});
  repository = await makeRepository(join(root, "bases.git"));
  const files = {
    "web/kustomization.yaml": "resources: [../common]",
    "common/kustomization.yaml": "resources: [a.yaml]",
    "common/a.yaml": configMap("a", "tagged"),
  };
  commit = await commitFiles(repository, { files });
  await git(repository, ["tag", "v1", commit]);
  await commitFiles(repository, { files: { "common/a.yaml": configMap("a", "later") } });
  server = await startGitServer({ root, user: "robot", token: "open-sesame" });
  const { host } = new URL(server.url);
  const credentials = [{ host, username: "robot", tokenEnv: "TOKEN", caFile: server.caFile }];
  options = {
    source: { allowHosts: [host], credentials },
    variables: { TOKEN: "open-sesame" },
    workDir: join(root, "work"),
  };
  return async () => server.close();
});

function overlay(entry: string): Files {
  return { "app/kustomization.yaml": `resources:\n  - ${entry} # upstream\nnamePrefix: prod-\n` };
}

test.each(["v1", "refs/tags/v1", "commit"])(
  "builds a base at %s, and after a restart uses the cache without contacting the server",
  async (pin) => {
    const files = overlay(`${server.url}/bases.git//web?ref=${pin === "commit" ? commit : pin}`);
    expect(await renderOnce(files, options)).toMatchObject(EXPECTED_BUILD);
    server.requests.length = 0;
    expect(await renderOnce(files, options)).toMatchObject(EXPECTED_BUILD);
    expect(server.requests).toEqual([]);
  },
);

test("renders the stack's own chart if a remote base has a chart at the same path", async () => {
  const pinned = await commitFiles(repository, {
    files: {
      "app/kustomization.yaml": "helmCharts: [{ name: db, releaseName: remote }]",
      "app/charts/db/Chart.yaml": "{ apiVersion: v2, name: db, version: 1.0.0 }",
      "app/charts/db/values.yaml": "{}",
      "app/charts/db/templates/map.yaml": configMap("remote-db"),
    },
  });
  const files = {
    ...chartFiles("app/charts/db", "db"),
    "app/web/kustomization.yaml": `resources: ["${server.url}/bases.git//app?ref=${pinned}"]`,
  };
  expect(await renderOnce(files, options)).toMatchObject({
    errors: [],
    objects: [{ metadata: { name: "shop-db" } }, { metadata: { name: "remote-db" } }],
  });
});

/** Renders the chart in the folder `name` at a Git ref. Returns the errors or the objects' data. */
async function renderAt(version: string, name = "charts/db") {
  const chart = { repository: `git+${server.url}/bases.git`, name, version };
  const config = { helm: { chart, valuesFiles: ["chart:prod.yaml", "values.yaml"] } };
  const { errors, objects } = await renderOnce(
    { "app/values.yaml": "b: own" },
    { ...options, config },
  );
  return [...errors, ...objects.map((each) => each["data"])];
}

test("renders a chart from another repository, and follows its branch", async () => {
  const template = configMap("db", "{{ .Values.a }}-{{ .Values.b }}");
  const pinned = await commitFiles(repository, {
    files: {
      "charts/db/Chart.yaml": "{ apiVersion: v2, name: db, version: 1.0.0 }",
      "charts/db/prod.yaml": "a: old",
      "charts/db/templates/map.yaml": template,
    },
  });
  expect(await renderAt("main")).toEqual([{ value: "old-own" }]);
  await commitFiles(repository, { files: { "charts/db/prod.yaml": "a: new" } });
  expect(await renderAt("main")).toEqual([{ value: "new-own" }]);
  expect(await renderAt(`main@${pinned}`)).toEqual([{ value: "old-own" }]);
  expect(await renderAt(pinned)).toEqual([{ value: "old-own" }]);
  expect(await renderAt("main", "web")).toEqual([expect.stringContaining("has no Chart.yaml")]);
});

test("fetches a base over SSH with the stack's key", async () => {
  const ssh = await startSshServer();
  onTestFinished(async () => ssh.close());
  const { sshKeyFile, knownHostsFile } = ssh;
  const url = ssh.urlOf(repository);
  const source = { url, sshKeyFile, knownHostsFile, allowHosts: [new URL(url).host] };
  expect(await renderOnce(overlay(`${url}/web?ref=v1`), { source })).toMatchObject(EXPECTED_BUILD);
});

test("downloads a release file", async () => {
  server.intercept = (_, response) => Boolean(response.end(configMap("a", "tagged")));
  expect(await renderOnce(overlay(`${server.url}/v1.2.0/install.yaml`), options)).toMatchObject(
    EXPECTED_BUILD,
  );
});

test("downloads a patch", async () => {
  server.intercept = (_, response) => Boolean(response.end(configMap("a", "patched")));
  const kustomization = {
    resources: ["a.yaml"],
    patches: [{ path: `${server.url}/v1.2.0/p.yaml` }],
  };
  const files = {
    "app/kustomization.yaml": JSON.stringify(kustomization),
    "app/a.yaml": configMap("a", "1"),
  };
  expect((await renderOnce(files, options)).objects).toMatchObject([
    { data: { value: "patched" } },
  ]);
});

test.each([
  ["bases.git//web", "is not pinned"],
  ["bases.git//web?ref=refs/heads/main", "is not pinned"],
  ["latest/install.yaml", "is not pinned"],
  ["bases.git//web?ref=main", "has no tag main"],
  ["bases.git//../web?ref=v1", "leaves the repository"],
])("rejects %s, which %s", async (path, reason) => {
  const { errors } = await renderOnce(overlay(`${server.url}/${path}`), options);
  expect(errors).toEqual([expect.stringMatching(`^app/kustomization.yaml:2: .*${reason}$`)]);
});

test("an error in a base names the entry that leads to it, and the base's commit", async () => {
  const files = { "web/kustomization.yaml": "resources: [none.yaml]" };
  const broken = await commitFiles(repository, { files });
  const { errors } = await renderOnce(
    overlay(`${server.url}/bases.git//web?ref=${broken}`),
    options,
  );
  expect(errors).toEqual([
    `app/kustomization.yaml:2: in the base at ${broken.slice(0, 7)}: web/kustomization.yaml:1: "none.yaml" does not exist`,
  ]);
});

test.each(["bases.git//web", "latest/install.yaml"])(
  "reports that %s is not pinned although no host is allowed, as with --offline",
  async (path) => {
    const { errors } = await renderOnce(overlay(`${server.url}/${path}`));
    expect(errors).toEqual([expect.stringContaining("is not pinned")]);
  },
);

test("with allowUnpinned, follows a branch, HEAD and a file, and still reads a tag as a tag", async () => {
  await git(repository, ["branch", "1.x", "main"]);
  server.intercept = ({ url }, response) =>
    url === "/install.yaml" && Boolean(response.end(configMap("a", "later")));
  const values = [];
  for (const path of [
    "bases.git//web?ref=1.x",
    "bases.git//web",
    "install.yaml",
    "bases.git//web?ref=v1",
  ]) {
    const source = { ...options.source, allowUnpinned: true };
    const { objects } = await renderOnce(overlay(`${server.url}/${path}`), { ...options, source });
    values.push(objects[0]?.data.value);
  }
  expect(values).toEqual(["later", "later", "later", "tagged"]);
});

test.each(["bases.git//web", "install.yaml"])(
  "%s is reported as unpinned before its host",
  async (path) => {
    const { errors } = await renderOnce(overlay(`${server.url}/${path}`));
    expect(errors).toEqual([expect.stringContaining("is not pinned")]);
  },
);

test("does not contact a host that is not allowed, directly or by redirect", async () => {
  const files = overlay(`${server.url}/bases.git//web?ref=v1`);
  expect((await renderOnce(files)).errors).toEqual([expect.stringContaining("are not allowed")]);
  const location = `${server.url.replace("localhost", "127.0.0.1")}/moved.git/info/refs`;
  server.intercept = (_, response) => Boolean(response.writeHead(302, { location }).end());
  expect((await renderOnce(files, options)).errors).toEqual([
    expect.stringContaining("not in source.allowHosts"),
  ]);
  expect(server.requests).toHaveLength(1);
});
