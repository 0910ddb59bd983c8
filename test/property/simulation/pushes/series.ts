import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { stackDocument } from "../../../support/agent/child-stacks.ts";
import { NAMESPACE } from "../defaults/application.ts";
import type { Random } from "../random.ts";

const APPS = ["cart", "front", "pay"] as const;
type App = (typeof APPS)[number];

type Files = Readonly<Record<string, string>>;

export interface Commit {
  readonly title: string;
  /** The whole tree. */
  readonly files: Files;
  /** The applications whose pods it changes, or the ConfigMap that they read. */
  readonly apps: readonly App[];
}

/** A first tree, and the commits after it. The last tree is valid. */
export class Series {
  readonly commits: Commit[] = [];
  readonly brokenImages = new Set<string>();
  /** By application. `prod` is the parent, or the only stack. */
  readonly stacks: Readonly<Record<App, string>>;
  readonly settings: JsonObject;
  readonly first: Files;
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
    const isFamily = random.chance(0.5);
    this.stacks = isFamily
      ? { cart: "shop", front: random.pick(["shop", "prod"]), pay: "bank" }
      : { cart: "prod", front: "prod", pay: "prod" };
    this.settings = { namespace: NAMESPACE, ...(isFamily && { children: { from: ["lockstep"] } }) };
    const declarations = (isFamily ? ["shop", "bank"] : []).map((name) => ({
      [`prod/${name}.yaml`]: stackDocument(name, { source: { path: name }, namespace: NAMESPACE }),
    }));
    const manifests = APPS.flatMap((app) => [
      this.#deployment(app, 0),
      this.#configMap(app, "settings", 0),
      this.#configMap(app, "notes", 0),
    ]);
    this.first = Object.assign({}, ...declarations, ...manifests);
    for (let count = 3 + random.int(4); count > 0; count -= 1) this.#drawCommit();
  }

  /** The applications whose image crashes after this commit. */
  listCrashing({ files }: Commit): readonly App[] {
    return APPS.filter((app) =>
      [...this.brokenImages].some((image) => files[this.#pathOf(app)]?.includes(image)),
    );
  }

  /** Whether an application has the same Deployment after this commit as at the end. */
  isFinal(app: App, { files }: Commit): boolean {
    return files[this.#pathOf(app)] === this.#files[this.#pathOf(app)];
  }

  get #files(): Files {
    return this.commits.at(-1)?.files ?? this.first;
  }

  #drawCommit(): void {
    const random = this.#random;
    const [app, serial] = [random.pick(APPS), this.commits.length + 1];
    const kind = random.pick([
      "image",
      "images",
      "crash",
      "crash",
      "settings",
      "notes",
      "readme",
      "other team",
      "revert",
      "revert",
      "invalid",
    ] as const);
    if (kind === "revert") return this.#revert();
    if (kind === "invalid") return this.#breakAndRepair(app);
    if (kind === "crash") this.brokenImages.add(imageOf(app, serial));
    const changes = {
      image: () => this.#deployment(app, serial),
      crash: () => this.#deployment(app, serial),
      images: () => ({
        ...this.#deployment(app, serial),
        ...this.#deployment(random.pick(APPS), serial),
      }),
      settings: () => this.#configMap(app, "settings", serial),
      notes: () => this.#configMap(app, "notes", serial),
      readme: () => ({
        [random.pick(["README.md", `${this.stacks[app]}/README.md`])]: `${serial}`,
      }),
      "other team": () => ({ "elsewhere/app.yaml": `# ${serial}` }),
    };
    this.#commit(kind, { ...this.#files, ...changes[kind]() });
  }

  /** Puts back the files that an earlier commit has changed. */
  #revert(): void {
    const index = this.#random.int(this.commits.length);
    const [before, after] = [this.commits[index - 1]?.files ?? this.first, this.commits[index]];
    const changed = Object.entries(before).filter(
      ([path, text]) => !path.endsWith("typo.yaml") && (after?.files[path] ?? text) !== text,
    );
    this.#commit(`revert of ${index}`, { ...this.#files, ...Object.fromEntries(changed) });
  }

  /** The invalid commit, or its repair, may also change an image. */
  #breakAndRepair(app: App): void {
    const path = `${this.stacks[app]}/typo.yaml`;
    const drawImage = (): Files =>
      this.#random.chance(0.3) ? this.#deployment(app, this.commits.length + 1) : {};
    this.#commit("invalid", { ...this.#files, ...drawImage(), [path]: "apiVersion: v1\nkind: [" });
    const { [path]: _, ...others } = this.#files;
    this.#commit("repair", { ...others, ...drawImage() });
    // Only the repair can be rendered, so either commit may have made any of these changes.
    const pair = this.commits.splice(-2);
    const apps = pair.flatMap((each) => each.apps);
    this.commits.push(...pair.map((each) => ({ ...each, apps })));
  }

  #commit(kind: string, files: Files): void {
    const paths = Object.keys(files).filter((path) => files[path] !== this.#files[path]);
    const apps = APPS.filter((app) =>
      [this.#pathOf(app), this.#pathOf(app, "settings")].some((each) => paths.includes(each)),
    );
    this.commits.push({ title: [kind, ...paths].join(" "), files, apps });
  }

  #pathOf(app: App, part = "deployment"): string {
    return `${this.stacks[app]}/${app}-${part}.yaml`;
  }

  #deployment(app: App, serial: number): Files {
    const labels = { app };
    const envFrom = [{ configMapRef: { name: `${app}-settings` } }];
    const containers = [{ name: "main", image: imageOf(app, serial), envFrom }];
    const template = { metadata: { labels }, spec: { containers } };
    const spec = { selector: { matchLabels: labels }, template };
    const body = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: app }, spec };
    return { [this.#pathOf(app)]: JSON.stringify(body) };
  }

  #configMap(app: App, part: "notes" | "settings", serial: number): Files {
    const [metadata, data] = [{ name: `${app}-${part}` }, { SERIAL: `${serial}` }];
    const body = { apiVersion: "v1", kind: "ConfigMap", metadata, data };
    return { [this.#pathOf(app, part)]: JSON.stringify(body) };
  }
}

function imageOf(app: App, serial: number): string {
  return `example/${app}:1.${serial}.0`;
}
