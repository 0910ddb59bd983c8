import { type AuditEvent, parseWrite } from "../../soak/judge/evidence/audit.ts";
import { Cluster } from "../../soak/judge/evidence/cluster.ts";
import { type Evidence, shrink } from "../../soak/judge/evidence/evidence.ts";
import { parseJournal } from "../../soak/judge/evidence/journal.ts";
import { type KubeObject, keyOf } from "../../soak/judge/evidence/objects.ts";
import type { Commit } from "../../soak/judge/evidence/repository.ts";
import type { Verdict } from "../../soak/judge/verdict.ts";
import type { FaultKind, JournalEntry, RunEntry } from "../../soak/recording.ts";

const RUN: RunEntry = {
  type: "run",
  atMs: 0,
  seed: 1,
  parent: "fleet",
  branch: "main",
  path: "clusters/soak",
  agentNamespace: "agents",
  agentUser: "agent",
  fetchIntervalMs: 5_000,
};

interface Request {
  /** The sender: `a-1` is the first process of agent replica `a`, `other` a controller or user. */
  readonly by?: string;
  readonly namespace?: string;
  readonly verb?: string;
  readonly code?: number;
  readonly query?: string;
  /** How long the request took. */
  readonly seconds?: number;
  readonly resourceVersion?: number;
}

/**
 * Builds a short recording of a soak run with one child stack, `shop`. Times are in seconds. The
 * commits are `c0`, `c1` and so on.
 */
export class RecordingBuilder {
  readonly events: AuditEvent[] = [];
  readonly entries: JournalEntry[] = [RUN];
  readonly #commits: Commit[] = [];

  /**
   * Commits the child's objects. `undefined` removes the child. `isValid` says whether the parent
   * stack's own files are valid.
   */
  commit(at: number, objects: readonly KubeObject[] | "invalid" | undefined, isValid = true): this {
    const [index, atMs] = [this.#commits.length, at * 1000];
    const content =
      typeof objects === "object" ? new Map(objects.map((each) => [keyOf(each), each])) : objects;
    const children = new Map(content === undefined ? [] : [["shop", content]]);
    const [id, stacks] = [`c${index}`, new Set(children.keys())];
    this.#commits.push({
      id,
      index,
      pushStartMs: atMs,
      pushEndMs: atMs,
      isValid,
      stacks,
      children,
    });
    this.entries.push({ type: "push", commit: id, startMs: atMs, endMs: atMs });
    return this;
  }

  write(at: number, object: KubeObject, request: Request = {}): this {
    const { by = "a-1", namespace = "shop", verb = "patch", code = 200, query = "" } = request;
    const { seconds = 0.01, resourceVersion = this.events.length + 1 } = request;
    const { name, uid = name } = object.metadata;
    const metadata = { ...object.metadata, uid, resourceVersion: String(resourceVersion) };
    this.events.push({
      auditID: `id-${at}`,
      verb,
      requestURI: `/${query}`,
      requestReceivedTimestamp: new Date(at * 1000).toISOString(),
      stageTimestamp: new Date((at + seconds) * 1000).toISOString(),
      user: {
        username: by === "other" ? by : RUN.agentUser,
        extra: { "authentication.kubernetes.io/pod-name": [`${by}-1`] },
      },
      objectRef: { resource: `${object.kind.toLowerCase()}s`, namespace, name },
      responseStatus: { code },
      responseObject:
        verb === "delete" || code >= 300
          ? { kind: "Status", details: { uid } }
          : { ...object, metadata },
    });
    return this;
  }

  delete(at: number, object: KubeObject, request: Request = {}): this {
    return this.write(at, object, { ...request, verb: "delete" });
  }

  fault(kind: FaultKind, from: number, to: number, replica?: string): this {
    const span = { startMs: from * 1000, endMs: to * 1000 };
    this.entries.push({ type: "fault", kind, ...span, ...(replica !== undefined && { replica }) });
    return this;
  }

  end(at = 1000): Evidence {
    const writes = this.events.flatMap((each) => parseWrite(each, RUN) ?? []);
    return {
      journal: parseJournal([...this.entries, { type: "end", atMs: at * 1000 }]),
      cluster: new Cluster(writes.map((each) => shrink(each, RUN))),
      repository: {
        commits: this.#commits,
        commitById: new Map(this.#commits.map((each) => [each.id, each])),
        namespaceByStack: new Map([["shop", "shop"]]),
      },
    };
  }
}

export const OTHER = { by: "other" } as const;

export function messagesOf({ violations }: Verdict): readonly string[] {
  return violations.map(({ object, message }) => `${object}: ${message}`);
}

function podSpec(app: string, version: string, configMapName?: string) {
  const envFrom = configMapName === undefined ? [] : [{ configMapRef: { name: configMapName } }];
  return { containers: [{ image: `${app}:${version}`, envFrom }] };
}

/** A Deployment. The one named `api` gets a `lockstep` gate on `db`. */
export function deployment(name: string, version: string, configMapName?: string): KubeObject {
  const annotations = name === "api" ? { "lockstep.dev/after": "Deployment.apps/db@lockstep" } : {};
  const template = { spec: podSpec(name, version, configMapName) };
  return {
    kind: "Deployment",
    metadata: { name, annotations },
    spec: { replicas: 1, selector: { matchLabels: { app: name } }, template },
  };
}

export function pod(app: string, version: string, configMapName?: string): KubeObject {
  return {
    kind: "Pod",
    metadata: { name: `${app}-${version}`, labels: { app } },
    spec: podSpec(app, version, configMapName),
    status: { phase: "Running" },
  };
}

export function configMap(name: string, data: Readonly<Record<string, string>> = {}): KubeObject {
  return { kind: "ConfigMap", metadata: { name }, data };
}

export function secret(name: string, password: string): KubeObject {
  return { kind: "Secret", metadata: { name }, data: { password: btoa(password) } };
}

export function hook(name: string, version = "1.0.0"): KubeObject {
  const metadata = { name, annotations: { "helm.sh/hook": "pre-upgrade" } };
  return { kind: "Job", metadata, spec: { template: { spec: podSpec(name, version) } } };
}

export function withMetadata(
  object: KubeObject,
  more: Partial<KubeObject["metadata"]>,
): KubeObject {
  return { ...object, metadata: { ...object.metadata, ...more } };
}

/** The object as the agent applies it for a commit. */
export function applied(object: KubeObject, commit: string): KubeObject {
  return withMetadata(object, {
    labels: { "lockstep.dev/stack": "shop" },
    annotations: { ...object.metadata.annotations, "lockstep.dev/revision": commit },
  });
}

/** A Deployment that is rolled out, or a Job that has completed. */
export function done(object: KubeObject): KubeObject {
  const conditions = object.kind === "Job" ? [{ type: "Complete", status: "True" }] : [];
  return {
    ...object,
    status: { replicas: 1, updatedReplicas: 1, availableReplicas: 1, conditions },
  };
}
