import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { stringify } from "yaml";
import type { Random } from "../../property/simulation/random.ts";
import { KubeError } from "../../support/cluster/kube-client.ts";
import { programPath } from "../../support/real/programs.ts";
import type { ChartRepository } from "./charts.ts";
import type { Cluster } from "./cluster.ts";
import { type App, filesOf, firstApp, folderOf, imageTagOf } from "./fleet.ts";
import type { Forge } from "./forge.ts";
import { externalSecretOf } from "./installation.ts";
import type { Recorder } from "./recorder.ts";

/**
 * The number of spare children, which a later commit can add. The first commit declares them, so
 * that the RBAC roles from `lockstep install` cover them.
 */
const SPARE_COUNT = 2;

/** A kind of commit, which edits a few children. */
interface CommitKind {
  /** Whether the edit applies to this child. */
  readonly fits: (app: App) => boolean;
  readonly edit: (app: App, changes: Changes) => Partial<App>;
  /** The most children that it edits. The default is one. */
  readonly countMax?: number;
}

const COMMITS = {
  upgrade: { fits: isDeclared, edit: shiftMinorVersion(1), countMax: 4 },
  "upgrade chart": {
    fits: (app) => app.isDeclared && app.renderer === "helm",
    edit: shiftMinorVersion(1),
  },
  downgrade: {
    fits: (app) => app.isDeclared && app.minorVersion > 0,
    edit: shiftMinorVersion(-1),
    countMax: 4,
  },
  "add object": {
    fits: isDeclared,
    edit: ({ extras }) => ({ extras: [...extras, (extras.at(-1) ?? 0) + 1] }),
  },
  "remove object": {
    fits: (app) => app.isDeclared && app.extras.length > 0,
    edit: ({ extras }) => ({ extras: extras.slice(1) }),
  },
  "rename object": {
    fits: isDeclared,
    edit: ({ settings }) => ({ settings: settings + 1 }),
    countMax: 3,
  },
  "add child": { fits: (app) => !app.isDeclared, edit: () => ({ isDeclared: true }) },
  "remove child": {
    // Removing a child with data would need a confirmation.
    fits: (app) => app.isDeclared && !app.hasClaim,
    edit: () => ({ isDeclared: false }),
  },
  "rename child": {
    fits: (app) => app.isDeclared && !app.isFlux,
    edit: ({ renames }) => ({ renames: renames + 1 }),
  },
  "rotate encrypted Secret": {
    fits: (app) => app.isDeclared && app.hasSops,
    edit: (app, changes) => ({ credentials: changes.encryptNewPassword(app) }),
  },
  break: {
    fits: (app) => app.isDeclared && app.hasHooks,
    edit: (app, { random }) => ({
      minorVersion: app.minorVersion + 1,
      defect: random.pick(["invalid-file", "invalid-parent", "unready-db", "failing-hook"]),
    }),
  },
  fix: { fits: (app) => app.defect !== undefined, edit: () => ({ defect: undefined }) },
} satisfies Record<string, CommitKind>;

export type Change = keyof typeof COMMITS | "revert" | "manual edit" | "rotate live Secret";

/** One round plays all these sequences, in a random order. Each leaves the repository valid. */
export const SEQUENCES: readonly (readonly Change[])[] = [
  ["upgrade", "manual edit", "revert"],
  ["upgrade chart"],
  ["upgrade", "rename object"],
  ["downgrade", "manual edit"],
  ["add object", "remove object"],
  ["add child"],
  ["remove child"],
  ["rename child"],
  ["rotate encrypted Secret"],
  ["rotate live Secret"],
  ["break", "manual edit", "fix"],
];

/**
 * The changes that `pushOpening` makes, by child. The chart of `app-07` keeps its password with
 * Helm's `lookup`, and that of `app-06` does not. That of `app-08` is published.
 */
const FIRST_CHANGES = new Map<string, keyof typeof COMMITS>([
  ["app-02", "rename object"],
  ["app-03", "downgrade"],
  ["app-06", "upgrade chart"],
  ["app-07", "upgrade chart"],
  ["app-08", "upgrade chart"],
]);

function isDeclared(app: App): boolean {
  return app.isDeclared;
}

function shiftMinorVersion(step: number): CommitKind["edit"] {
  return ({ minorVersion }) => ({ minorVersion: minorVersion + step });
}

interface Deps {
  readonly charts: ChartRepository;
  readonly cluster: Cluster;
  readonly forge: Forge;
  readonly recorder: Recorder;
}

/** What people do to the repository and the cluster. */
export class Changes {
  readonly random: Random;
  apps: readonly App[];
  readonly #deps: Deps;
  /** The latest commit's subject and the children before that commit, for reverting it. */
  #previous: { readonly subject: string; readonly apps: readonly App[] } = {
    subject: "",
    apps: [],
  };
  /** The namespaces of the children that the latest random commit edited. */
  #recentNamespaces: readonly string[] = [];
  /** The namespaces of the children that random changes leave alone. */
  #reserved: readonly string[] = [];
  /** By namespace: when the version, or the Secret that is not in Git, last changed. */
  readonly changedAtMs = new Map<string, number>();
  #editCount = 0;

  constructor(random: Random, childCount: number, deps: Deps) {
    this.random = random;
    this.#deps = deps;
    execFileSync(programPath("age-keygen"), ["-o", deps.recorder.pathOf("ageKey")], {
      stdio: "ignore",
    });
    deps.recorder.plantSecret("age key", this.#findInAgeKey(/(?<=AGE-SECRET-KEY-)\w+/));
    this.apps = Array.from({ length: childCount + SPARE_COUNT }, (_, index) => {
      const app = firstApp(index + 1);
      return app.hasSops ? { ...app, credentials: this.encryptNewPassword(app) } : app;
    });
  }

  async pushAll(): Promise<void> {
    await this.#push("Add all children", this.apps);
  }

  async removeSpares(): Promise<void> {
    const childCount = this.apps.length - SPARE_COUNT;
    const apps = this.apps.map((app, index) => ({ ...app, isDeclared: index < childCount }));
    await this.#push("Remove the spare children", apps);
  }

  /**
   * Pushes the first change after the installation. A few children get one edit each, so that no
   * other rollout can hide a missing gate or prune guard.
   */
  async pushOpening(): Promise<void> {
    const apps = this.apps.map((app) => {
      const change = FIRST_CHANGES.get(app.namespace);
      const commit: CommitKind | undefined = change && COMMITS[change];
      return { ...app, ...commit?.edit(app, this) };
    });
    await this.#push("Upgrade, downgrade and rename an object", apps);
  }

  /** Picks a child that no random change touches, until `endReservations`. */
  reserve(fits: (app: App) => boolean): App {
    const app = this.#pick((each) => each.isDeclared && fits(each));
    this.#reserved = [...this.#reserved, app.namespace];
    return app;
  }

  async upgradeReserved(subject: string): Promise<void> {
    await this.#push(
      `${subject}: ${this.#reserved.join(", ")}`,
      this.apps.map((app) =>
        this.#reserved.includes(app.namespace)
          ? { ...app, ...COMMITS.upgrade.edit(app, this) }
          : app,
      ),
    );
  }

  endReservations(): void {
    this.#reserved = [];
  }

  async play(change: Change): Promise<void> {
    const { cluster, recorder } = this.#deps;
    if (change === "revert") {
      await this.#push(`Revert "${this.#previous.subject}"`, this.#previous.apps);
    } else if (change === "manual edit") {
      await this.#editByHand(this.#pick(isDeclared));
    } else if (change === "rotate live Secret") {
      const app = this.#pick(isDeclared);
      await cluster.apply(externalSecretOf(app, recorder));
      this.changedAtMs.set(app.namespace, Date.now());
    } else {
      const { fits, edit, countMax = 1 }: CommitKind = COMMITS[change];
      const length = 1 + this.random.int(countMax);
      const chosen = new Set(Array.from({ length }, () => this.#pick(fits)));
      this.#recentNamespaces = [...chosen].map((app) => app.namespace);
      await this.#push(
        `${change}: ${this.#recentNamespaces.join(", ")}`,
        this.apps.map((app) => (chosen.has(app) ? { ...app, ...edit(app, this) } : app)),
      );
    }
  }

  encryptNewPassword({ namespace }: App): string {
    const input = stringify({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "credentials", namespace },
      stringData: { password: this.#deps.recorder.plantSecret(`${namespace}/credentials`) },
    });
    const flags = ["--age", this.#findInAgeKey(/age1\w+/), "--encrypted-regex", "^stringData$"];
    const args = ["encrypt", ...flags, "--filename-override", "credentials.yaml"];
    return execFileSync(programPath("sops"), args, { input, encoding: "utf8" });
  }

  #findInAgeKey(pattern: RegExp): string {
    return pattern.exec(readFileSync(this.#deps.recorder.pathOf("ageKey"), "utf8"))?.[0] ?? "";
  }

  /**
   * Often picks a child that the latest commit edited, so that changes hit rollouts in progress.
   */
  #pick(fits: (app: App) => boolean): App {
    const all = this.apps.filter((app) => fits(app) && !this.#reserved.includes(app.namespace));
    const recent = all.filter((app) => this.#recentNamespaces.includes(app.namespace));
    const [first, ...rest] = recent.length > 0 && this.random.chance(0.3) ? recent : all;
    if (first === undefined) throw new Error("no child fits the change");
    return this.random.pick([first, ...rest]);
  }

  async #push(subject: string, apps: readonly App[]): Promise<void> {
    const { forge, charts } = this.#deps;
    for (const app of apps.filter((each) => each.isPublished)) await charts.publish(folderOf(app));
    await forge.push(subject, filesOf(apps, forge.gitUrl, charts.url));
    for (const [index, app] of apps.entries()) {
      const hasNewVersion = imageTagOf(app) !== imageTagOf(this.apps[index] ?? app);
      if (hasNewVersion) this.changedAtMs.set(app.namespace, Date.now());
    }
    this.#previous = { subject, apps: this.apps };
    this.apps = apps;
  }

  async #editByHand({ namespace, settings }: App): Promise<void> {
    // Each edit is an apiVersion, a kind, a name and a merge patch. Without a patch, it is a
    // delete.
    const edits = [
      ["v1", "ConfigMap", `settings-${settings}`, { data: { colour: "red" } }],
      ["apps/v1", "Deployment", "api", { spec: { replicas: 2 } }],
      ["v1", "Service", "api", undefined],
    ] as const;
    const [apiVersion, kind, name, merge] = edits[this.#editCount % edits.length] ?? edits[0];
    this.#editCount += 1;
    const address = { apiVersion, kind, namespace, name };
    try {
      await this.#deps.cluster.send(async (admin) => {
        await (merge === undefined ? admin.delete(address) : admin.patch(address, { merge }));
      });
    } catch (error) {
      // The agent may not have created the object yet.
      if (!(error instanceof KubeError && error.status === 404)) throw error;
    }
  }
}
