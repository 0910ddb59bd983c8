import { existsSync } from "node:fs";
import { mkdir, readFile, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { KubeClient } from "../cluster/kube-client.ts";
import { type AuditEntry, readAuditFile } from "../cluster/read-audit-file.ts";
import { git } from "../git/git-repository.ts";
import type { ClusterAddress } from "../real/cluster-address.ts";
import { programPath } from "../real/programs.ts";
import { run } from "../real/run.ts";
import { type ClusterState, StateReader } from "./cluster-state.ts";
import { CHARTS_URL, GIT_URL, type History, type Step, stableName } from "./history.ts";
import { changesBetween, type StepResult } from "./results.ts";

/** An empty cluster, and servers for the subfolders `git` and `charts` of `folder`. */
export interface Site {
  readonly cluster: Pick<ClusterAddress, "url" | "ca" | "token" | "kubeconfig" | "auditLog">;
  readonly folder: string;
  readonly gitUrl: string;
  readonly chartsUrl: string;
}

/** Performs a history's commits and edits, and observes what Lockstep or another tool makes of them. */
export class Player {
  readonly client: KubeClient;
  readonly #site: Site;
  readonly #history: History;
  readonly #reader: StateReader;
  #before: ClusterState = { objects: new Map(), isBusy: false };
  #auditOffset = 0;

  constructor(site: Site, history: History) {
    this.client = new KubeClient(site.cluster);
    this.#site = site;
    this.#history = history;
    this.#reader = new StateReader(this.client, history);
  }

  withAddresses(text: string): string {
    return text.replaceAll(GIT_URL, this.#site.gitUrl).replaceAll(CHARTS_URL, this.#site.chartsUrl);
  }

  /** Begins a step with its charts, commit and tag. Returns the commit, if it has one. */
  async begin(step: Step): Promise<string | undefined> {
    this.#auditOffset = (await stat(this.#site.cluster.auditLog)).size;
    for (const each of step.publish) await this.#publish(each);
    return this.#commit(step);
  }

  async kubectl(args: readonly string[], input?: string): Promise<void> {
    const { kubeconfig } = this.#site.cluster;
    await run([programPath("kubectl"), `--kubeconfig=${kubeconfig}`, ...args], { input });
  }

  /** What the step has done so far. `writes` counts the tool's writes to the applications' objects. */
  async observe({ name, order }: Step) {
    const state = await this.#reader.read();
    const entries = await readAuditFile(this.#site.cluster.auditLog, this.#auditOffset);
    const writes = entries.filter(isToolWrite);
    const runs = writes.filter(
      ({ resource, code }) => /^(?:job|pod)s$/.test(resource) && code === 201,
    );
    const targetOf = (entry: AuditEntry): string =>
      `${entry.resource}/${entry.namespace}/${stableName(this.#history, entry.name)}`;
    const result: StepResult = {
      step: name,
      ...changesBetween(this.#before, state),
      ran: runs.map(targetOf).toSorted(),
      order: [...new Set(writes.map(targetOf))].filter((each) => order.includes(each)),
    };
    return { state, result, writes: writes.length };
  }

  /** Ends a step: the next one's changes are relative to this state. */
  end(state: ClusterState): void {
    this.#before = state;
  }

  async #publish({ chart, version, appVersion }: Step["publish"][number]): Promise<void> {
    const source = join(this.#site.folder, "chart-sources", chart);
    const charts = join(this.#site.folder, "charts");
    await this.#write(source, this.#history.charts[chart] ?? {});
    const versions = ["--version", version, "--app-version", appVersion];
    await run([programPath("helm"), "package", source, ...versions, "--destination", charts]);
    await run([programPath("helm"), "repo", "index", charts]);
  }

  async #commit(step: Step): Promise<string | undefined> {
    const clone = join(this.#site.folder, "clones", step.repository);
    const remote = join(this.#site.folder, "git", `${step.repository}.git`);
    if (!existsSync(remote)) await git("/", ["init", "--bare", "-b", "main", remote]);
    if (!existsSync(clone)) await git("/", ["init", "-b", "main", clone]);
    await this.#edit(clone, step);
    await git(clone, ["add", "--all"]);
    const hasChanges = (await git(clone, ["status", "--porcelain"])) !== "";
    if (hasChanges) await git(clone, ["commit", "-m", step.name]);
    if (step.tag !== undefined) await git(clone, ["tag", step.tag]);
    await git(clone, ["push", "--tags", remote, "main"]);
    return hasChanges ? (await git(clone, ["rev-parse", "HEAD"])).trim() : undefined;
  }

  async #edit(clone: string, step: Step): Promise<void> {
    for (const [from, to] of Object.entries(step.move)) {
      await mkdir(dirname(join(clone, to)), { recursive: true });
      await git(clone, ["mv", from, to]);
    }
    for (const path of step.remove) await git(clone, ["rm", "-r", path]);
    await this.#write(clone, step.write);
    for (const [path, replacements] of Object.entries(step.replace)) {
      let text = await readFile(join(clone, path), "utf8");
      for (const [from, to] of Object.entries(replacements)) {
        const parts = text.split(this.withAddresses(from));
        if (parts.length === 1) throw new Error(`${step.name}: ${path} does not contain ${from}`);
        text = parts.join(to);
      }
      await this.#write(clone, { [path]: text });
    }
  }

  async #write(folder: string, files: Readonly<Record<string, string>>): Promise<void> {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, path)), { recursive: true });
      await writeFile(join(folder, path), this.withAddresses(text));
    }
  }
}

function isToolWrite({ verb, user, namespace, resource, isDryRun, code }: AuditEntry): boolean {
  return (
    /^(?:create|update|patch|delete)$/.test(verb) &&
    !/^(?:admin|controller-manager|scheduler|kwok)$/.test(user) &&
    !/^(?:argocd|flux-system|lockstep-system)$/.test(namespace) &&
    !/^(?:events|helm.*|kustomizations|\w+repositories|\w+reviews)$/.test(resource) &&
    !isDryRun &&
    code < 300
  );
}
