import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "vitest";
import { stringify } from "yaml";
import { type JsonObject } from "../../../src/core/model/object/json.ts";
import { auditMark, auditSince, summarizeEntry } from "../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../support/cluster/real-cluster.ts";
import { openPreviewedStack } from "../../support/forge/preview-stack.ts";
import { useGitea } from "../../support/forge/use-gitea.ts";
import { configMapManifest, deployment, service } from "../../support/manifests/kube-manifests.ts";
import { manifestText } from "../../support/manifests/manifest-text.ts";
import { suiteSize } from "../../support/runner/soak.ts";
import { runTool } from "../../support/stack/render-stack.ts";

/** A Deployment as text. It waits until the Deployment named `after` runs at least its version. */
function app(
  name: string,
  version: string,
  after?: string,
  containerFields: JsonObject = {},
): string {
  const labels = { "app.kubernetes.io/version": version };
  const template = {
    metadata: { labels: { ...labels, app: name } },
    spec: { containers: [{ name, image: `${name}:${version}`, ...containerFields }] },
  };
  const annotations =
    after === undefined ? {} : { "lockstep.dev/after": `Deployment.apps/${after}@lockstep` };
  return manifestText(deployment(name, { metadata: { labels, annotations }, spec: { template } }));
}

function secret(name: string, stringData: JsonObject): JsonObject {
  return { apiVersion: "v1", kind: "Secret", metadata: { name }, stringData };
}

/** The file of the ConfigMap `colours`, with these values for its keys `a` and `c`. */
function colours(a: string, c: string) {
  return {
    "shop/colours.yaml": manifestText(configMapManifest("colours", { a, b: "red", c })),
  };
}

/** A chart template with a Secret that holds a random value, and a ConfigMap with this data. */
function chart(data: string): string {
  return [
    '{{ $generated := printf "hidden%s" (randAlpha 16) }}',
    manifestText(secret("generated", { a: "{{ $generated }}", b: "{{ .Values.password }}" })),
    `---\n{ apiVersion: v1, kind: ConfigMap, metadata: { name: chart }, data: { ${data} } }`,
  ].join("\n");
}

describeReal("Previews on Gitea", () => {
  const fixture = useGitea();

  async function openShop({ onTestFinished }: TestContext, stack: JsonObject = {}) {
    const shop = await openPreviewedStack(fixture(), { schedule: "*/2 * * * * *", ...stack });
    onTestFinished(async () => shop.close());
    return shop;
  }

  test.concurrent("a pull request keeps one up-to-date comment and status through new commits, base changes and an agent restart", async (context) => {
    const { expect } = context;
    const shop = await openShop(context);
    // Removing these ConfigMaps would exceed the prune limit.
    const spareConfigMaps = Array.from({ length: 30 }, (_, index) =>
      configMapManifest(`spare-${index}`, {}),
    );
    const firstCommit = await shop.commit("main", {
      "shop/db.yaml": app("db", "1.0.0"),
      "shop/web.yaml": app("web", "1.0.0", "db"),
      "shop/service.yaml": manifestText(service("web")),
      "shop/colours.yaml": manifestText(
        configMapManifest("colours", { a: "red", b: "red", c: "red" }),
      ),
      "shop/spare.yaml": manifestText(...spareConfigMaps),
    });
    shop.start();
    await shop.waitUntilInSync(firstCommit);
    const mark = await auditMark();
    await fixture().openFromFork(shop.repository, "fork");
    const unrelatedPull = await shop.openPullRequest("docs", {
      "other/map.yaml": manifestText(configMapManifest("x", {})),
    });
    const bumpPull = await shop.openPullRequest("bump", {
      "shop/db.yaml": app("db", "1.1.0"),
      "shop/web.yaml": app("web", "1.1.0", "db"),
    });
    const text = await shop.previewOf(bumpPull);
    expect(text).toMatch(
      /\| 1 \| `Deployment\S+db` \| change, \*\*pods restart\*\* \| {2}\|\n\| 2 \| `Deployment\S+web` \| change, \*\*pods restart\*\* \| `Deployment\S+db`/,
    );
    expect(text).toContain("containers[name=web].image:\n-   web:1.0.0\n+   web:1.1.0\n");

    const brokenPull = await shop.openPullRequest("broken", {
      "shop/web.yaml": app("web", "2.0.0", "db"),
      "shop/service.yaml": manifestText(service("web", { clusterIP: "None" })),
      "shop/cycle.yaml": `${app("hen", "1.0.0", "egg")}---\n${app("egg", "1.0.0", "hen")}`,
      "shop/spare.yaml": "# none\n",
    });
    // The first `####` section of the comment lists what would fail.
    const failures = (await shop.previewOf(brokenPull)).split("####")[1];
    for (const cause of [/web`.*2\.0\.0/, /Immutable field/, /cycle/, /prune limit/]) {
      expect.soft(failures).toMatch(cause);
    }
    expect
      .soft(await fixture().statusesOf(shop.repository, brokenPull.head))
      .toEqual([expect.stringMatching(/preview failure 4 errors/)]);
    const writes = await auditSince(mark, { user: shop.workspace.user.name, isWrite: true });
    // The running agent renews its Lease, and may still be recording the first rollout.
    expect(
      writes
        .map(summarizeEntry)
        .filter((each) => !/ (?:events|leases|configmaps\/lockstep-shop)/.test(each)),
    ).toEqual([]);

    await shop.waitUntilInSync(
      await shop.commit("main", { ...colours("red", "blue"), "shop/db.yaml": app("db", "1.1.0") }),
    );
    expect(await shop.previewOf(bumpPull, "**1 to change**")).not.toContain("colours");
    const head = await shop.commit("bump", colours("green", "red"));
    const updatedComment = await shop.previewOf({ ...bumpPull, head });
    expect(updatedComment).toContain("```diff\n  data.a:\n-   red\n+   green\n```");
    await shop.previewOf(
      { ...brokenPull, head: await shop.commit("broken", colours("red", "pink")) },
      "both branches changed this file",
    );

    await shop.stop();
    await rm(join(shop.workspace.folder, ".lockstep"), { recursive: true });
    shop.start();
    const lastPull = await shop.openPullRequest("last", {
      "shop/bad.yaml": "apiVersion: v1\nkind: ConfigMap\n",
    });
    expect(await shop.previewOf(lastPull)).toContain("shop/bad.yaml");
    await shop.previewOf(
      { ...lastPull, head: await shop.commit("last", { "shop/bad.yaml": "# none\n" }) },
      "no changes",
    );
    // Since the restart, only the two commits of the last pull request were rendered.
    expect(shop.countRenders()).toBe(2);
    expect(await fixture().commentsOf(shop.repository, bumpPull.number)).toEqual([updatedComment]);
    expect(await fixture().statusesOf(shop.repository, head)).toEqual([
      "lockstep/test/shop/preview success 2 to change",
    ]);
    // Pull request 1 is the one from the fork.
    for (const number of [1, unrelatedPull.number]) {
      expect(await fixture().commentsOf(shop.repository, number)).toEqual([]);
    }
    expect(await fixture().statusesOf(shop.repository, unrelatedPull.head)).toEqual([]);
  }, 300_000);

  test.concurrent("a change of a kustomize base outside the stack's folder is previewed", async (context) => {
    const { expect } = context;
    const shop = await openShop(context);
    const firstCommit = await shop.commit("main", {
      "base/kustomization.yaml": "resources: [web.yaml]\n",
      "base/web.yaml": app("web", "1.0.0"),
      "shop/kustomization.yaml": "resources: [../base]\nnamePrefix: eu-\n",
    });
    shop.start();
    await shop.waitUntilInSync(firstCommit);
    const text = await shop.previewOf(
      await shop.openPullRequest("bump", { "base/web.yaml": app("web", "1.1.0") }),
    );
    expect(text).toMatch(/eu-web` \| change, \*\*pods restart/);
    expect(text).toContain("-   web:1.0.0\n+   web:1.1.0\n");
  });

  test.concurrent("a preview shows no secret and no live value from outside the stack, and Markdown in values is not rendered", async (context) => {
    const { expect } = context;
    const shop = await openShop(context, {
      decryption: { ageKeyFile: "age.key" },
      substitute: { from: [{ kind: "Secret", name: "variables" }] },
    });
    const { folder, namespace } = shop.workspace;
    await runTool("age-keygen", "-o age.key", folder);
    const recipient = (await runTool("age-keygen", "-y age.key", folder)).trim();
    async function encrypt(content: JsonObject, sopsFlags = ""): Promise<string> {
      await writeFile(join(folder, "plain.yaml"), stringify(content));
      return runTool("sops", `--encrypt --age ${recipient} ${sopsFlags}plain.yaml`, folder);
    }
    const stringDataOnlyFlag = "--encrypted-regex ^stringData$ ";
    await admin().create({
      ...secret("variables", { KEY: "hidden-variable" }),
      metadata: { name: "variables", namespace },
    });
    await admin().create(configMapManifest("foreign", { a: "hidden-foreign" }, { namespace }));
    const env = { env: [{ name: "KEY", value: `\${KEY}` }] };
    const firstCommit = await shop.commit("main", {
      "shop/web.yaml": app("web", "1.0.0", undefined, env),
      "shop/plain.yaml": manifestText(secret("plain", { a: "hidden-plain" })),
      "shop/login.yaml": await encrypt(secret("login", { a: "hidden-old" }), stringDataOnlyFlag),
      "shop/untouched.yaml": await encrypt(secret("untouched", { a: "hidden-untouched" })),
      "shop/chart/Chart.yaml": "apiVersion: v2\nname: chart\nversion: 1.0.0\n",
      "shop/chart/values.yaml": await encrypt({ password: "hidden-value" }),
      "shop/chart/templates/all.yaml": chart("a: b"),
    });
    shop.start();
    await shop.waitUntilInSync(firstCommit);
    const markup = `@${fixture().gitea.admin.user} #1 **bold** [link](/x) <img src=x>\n\`\`\`\n</details>\n# heading\n`;
    const pull = await shop.openPullRequest("all", {
      "shop/web.yaml": app("web", "1.1.0", undefined, env),
      "shop/plain.yaml": manifestText(secret("plain", { a: "hidden-changed" })),
      "shop/login.yaml": await encrypt(secret("login", { a: "hidden-new" }), stringDataOnlyFlag),
      "shop/chart/templates/all.yaml": chart(
        `a: "{{ $generated | trimPrefix "hidden" }}", b: "{{ .Values.password | replace "-" " " | trunc 8 }}"`,
      ),
      "shop/more.yaml": manifestText(
        configMapManifest("foreign", { a: "mine" }),
        configMapManifest("copy", { a: `\${KEY}` }),
        configMapManifest("markup", { markup }),
      ),
    });
    const text = await shop.previewOf(pull);
    const generatedSecret = await admin().get({
      apiVersion: "v1",
      kind: "Secret",
      namespace,
      name: "generated",
    });
    const published = [text, ...(await fixture().statusesOf(shop.repository, pull.head))].join(
      "\n",
    );
    // Every secret value starts with "hidden", which is `aGlkZGVu` in base64.
    expect(published).not.toMatch(/hidden|aGlkZGVu|untouched|Would fail/);
    // The ConfigMap `chart` holds the generated value without that six-letter prefix.
    expect(published).not.toContain(atob(generatedSecret.data.a).slice(6));
    expect(text).toContain("-   web:1.0.0\n+   web:1.1.0\n");
    expect(text).toMatch(/login`\n\n```diff\n {2}\w+\.a:\n- {3}\(secret\)\n\+ {3}\(secret\)/);

    await shop.commit("plan", {
      "shop/web.yaml": app("web", "1.1.0", undefined, env),
      "shop/login.yaml": await encrypt(secret("login", { a: "hidden-new" }), stringDataOnlyFlag),
      "shop/map.yaml": manifestText(configMapManifest("map", { a: "visible" })),
    });
    for (const output of suiteSize({
      sample: ["text", "json"],
      soak: ["text", "json", "markdown"],
    })) {
      const { stdout } = await shop.run("plan", "--ref=plan", "--show-content", "-o", output);
      expect(stdout).toMatch(/visible[^]*image[^]*\(secret\)/);
      expect(stdout).not.toMatch(/hidden|aGlkZGVu/);
    }

    const page = await (
      await fetch(`${fixture().gitea.url}/${shop.repository}/pulls/${pull.number}`)
    ).text();
    const [html] = /Lockstep preview: <code[^]*?<sub>/.exec(page) ?? [];
    expect(html).toContain("**bold**");
    expect(html).not.toMatch(/mention|ref-issue|<img|<h1|>link</);
  }, 300_000);

  test.concurrent("a pull request can upgrade a private base, and cannot read another private repository", async (context) => {
    const { expect } = context;
    const { gitea } = fixture();
    const source = { allowHosts: [new URL(gitea.url).host] };
    const shop = await openPreviewedStack(fixture(), {}, source);
    context.onTestFinished(async () => shop.close());
    async function overlayOf(repository: string, value: string) {
      const files = {
        "kustomization.yaml": `resources: [${value}.yaml]`,
        [`${value}.yaml`]: manifestText(configMapManifest("base", { a: value })),
      };
      const commit = await gitea.admin.commitFiles(repository, { branch: "main", files });
      const url = `${gitea.url}/${repository}.git?ref=${commit}`;
      return { "shop/kustomization.yaml": `resources: ["${url}"]` };
    }
    const { path: bases } = await gitea.admin.makeRepository("bases", { private: true });
    const { path: payroll } = await gitea.admin.makeRepository("payroll", { private: true });
    const firstCommit = await shop.commit("main", await overlayOf(bases, "first"));
    shop.start();
    await shop.waitUntilInSync(firstCommit);
    const upgrade = await shop.openPullRequest("upgrade", await overlayOf(bases, "second"));
    expect(await shop.previewOf(upgrade)).toContain("+   second");
    const other = await shop.openPullRequest("other", await overlayOf(payroll, "salaries"));
    const text = await shop.previewOf(other);
    expect(text).not.toContain("salaries");
    expect(text).toContain("children.allow.repositories");
  }, 300_000);
});
