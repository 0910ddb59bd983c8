import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { assert } from "vitest";
import { parse, stringify } from "yaml";
import { textAt } from "../../../src/core/model/object/json.ts";
import { auditMark } from "../cluster/audit-log.ts";
import { admin, freshNamespace, realCluster } from "../cluster/real-cluster.ts";
import { programPath } from "../real/programs.ts";
import { objectsOf } from "../stack/render-stack.ts";
import { openTestStack, type RegisterCleanup, type TestStack } from "../stack/test-stack.ts";
import type { LookedUpObjects, Source, Step } from "./history.ts";
import { describeJob, type Observation, Observer } from "./observer.ts";

interface ReleaseOptions {
  readonly helm: "helm" | "helm3";
  readonly registerCleanup: RegisterCleanup;
}

const CHART = fileURLToPath(new URL("../../fixtures/charts/shop", import.meta.url));
const RELEASE_NAME = "shop";
const VALUES_FILE = "values-live.yaml";
const TIMEOUT_MS = 60_000;

/**
 * A release of the test chart in its own namespace. Either Helm or Lockstep runs each of its steps.
 */
export class Release {
  readonly #namespace: string;
  readonly #folder: string;
  readonly #options: ReleaseOptions;
  readonly #observer: Observer;
  #stack: TestStack | undefined;
  #committedSource: Source | undefined;

  static async open(options: ReleaseOptions): Promise<Release> {
    const folder = await mkdtemp(join(tmpdir(), "helm-release-"));
    options.registerCleanup(async () => rm(folder, { recursive: true, force: true }));
    return new Release(await freshNamespace(), folder, options);
  }

  constructor(namespace: string, folder: string, options: ReleaseOptions) {
    this.#namespace = namespace;
    this.#folder = folder;
    this.#options = options;
    this.#observer = new Observer(namespace);
  }

  /** Runs `helm upgrade --install` if the step installs or upgrades, and observes the namespace. */
  async runHelm({ source, lookedUpObjects, createsRevision }: Step): Promise<Observation> {
    await this.#applyLookedUpObjects(lookedUpObjects);
    const logOffset = await auditMark();
    if (createsRevision) {
      for (const [name, text] of Object.entries(await filesOf(source))) {
        await mkdir(dirname(join(this.#folder, name)), { recursive: true });
        await writeFile(join(this.#folder, name), text);
      }
      // Validation would spend most of Helm's time on parsing the server's schema.
      const flags = [`--values=shop/${VALUES_FILE}`, "--disable-openapi-validation"];
      await this.#helm("upgrade", "--install", RELEASE_NAME, "shop", ...flags);
    }
    return this.#observer.observe(logOffset);
  }

  /** Commits what the step changes, and syncs. The stack must end in sync. */
  async runLockstep({ action, source, lookedUpObjects }: Step): Promise<Observation> {
    await this.#applyLookedUpObjects(lookedUpObjects);
    const logOffset = await auditMark();
    if (this.#stack === undefined || action === "restart") this.#stack = await this.#openStack();
    if (source !== this.#committedSource) await this.#stack.commit(await filesOf(source));
    this.#committedSource = source;
    if (action === "unrelated commit") await this.#stack.commit({ "README.md": `${logOffset}\n` });
    const { inSync, objects, orphans, problems, refusals } = await this.#stack.sync(TIMEOUT_MS);
    const unfinishedObjects = objects.filter(({ phase }) => phase !== "Ready" && phase !== "Done");
    assert.isTrue(
      inSync,
      JSON.stringify({ action, problems, refusals, unfinished: unfinishedObjects, orphans }),
    );
    return this.#observer.observe(logOffset);
  }

  /** The upgrade hooks in Helm's record of its last revision, by phase, weight and name. */
  async recordedUpgradeHooks(): Promise<readonly string[]> {
    const hooks = objectsOf(await this.#helm("get", "hooks", RELEASE_NAME))
      .map((job) => ({
        events: textAt(job, "metadata", "annotations", "helm.sh/hook") ?? "",
        weight: Number(textAt(job, "metadata", "annotations", "helm.sh/hook-weight") ?? 0),
        line: describeJob(job),
      }))
      .toSorted((a, b) => a.weight - b.weight || a.line.localeCompare(b.line));
    return ["pre-upgrade", "post-upgrade"].flatMap((event) =>
      hooks.filter(({ events }) => events.includes(event)).map(({ line }) => line),
    );
  }

  async #openStack(): Promise<TestStack> {
    return openTestStack({
      ...this.#options,
      ...(this.#stack && { reuseFrom: this.#stack }),
      namespace: this.#namespace,
      config: [`helm: { releaseName: ${RELEASE_NAME}, valuesFiles: [${VALUES_FILE}] }`],
    });
  }

  async #helm(...args: readonly string[]): Promise<string> {
    const env = {
      HOME: this.#folder,
      GOMAXPROCS: "1",
      KUBECONFIG: realCluster().kubeconfig,
      HELM_NAMESPACE: this.#namespace,
    };
    const options = { cwd: this.#folder, env, timeout: TIMEOUT_MS };
    return (await promisify(execFile)(programPath(this.#options.helm), args, options)).stdout;
  }

  /** Applies the Secret and the Services that the chart reads with `lookup`. */
  async #applyLookedUpObjects({ databasePassword, peerCount }: LookedUpObjects): Promise<void> {
    const namespace = this.#namespace;
    const database = {
      kind: "Secret",
      metadata: { namespace, name: "database" },
      data: { password: btoa(databasePassword) },
    };
    const peers = Array.from({ length: peerCount }, (_, index) => ({
      kind: "Service",
      metadata: { namespace, name: `peer-${index}` },
      spec: { clusterIP: "None" },
    }));
    for (const object of [database, ...peers]) {
      await admin().apply({ apiVersion: "v1", ...object }, { fieldManager: "neighbour" });
    }
  }
}

/** The chart at the source's version with its values file, in the folder `shop`. */
async function filesOf({ version, values }: Source): Promise<Readonly<Record<string, string>>> {
  const files: Record<string, string> = { [`shop/${VALUES_FILE}`]: stringify(values) };
  for (const entry of await readdir(CHART, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) files[join("shop", relative(CHART, path))] = await readFile(path, "utf8");
  }
  const metadata = { ...parse(files["shop/Chart.yaml"] ?? ""), version };
  return { ...files, "shop/Chart.yaml": stringify(metadata) };
}
