import { ClusterError } from "../../core/model/base/errors.ts";
import { isJsonEqual, type JsonObject } from "../../core/model/object/json.ts";
import { type ObjectRef, objectKey } from "../../core/model/object/object-id.ts";
import type { ContentDigester } from "../../core/rollout/restart/source-view.ts";
import type { CreateRequest } from "../../ports/cluster-port.ts";
import { readLive } from "../runtime/reads.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { createDigestKeys, digestKeysRef } from "../state/digest-key-secret.ts";
import { RevisionIndexReader } from "./index-reader.ts";
import { SECRET_VERBS } from "./secrets.ts";

/** How long the digest keys and the result of an access review are reused. */
const CACHE_MS = 60_000;

/** A result that concurrent callers share. A failure is not cached. */
class CachedRequest<Result> {
  #last: { readonly result: Promise<Result>; readonly atMs: number } | undefined;

  async get(nowMs: number, send: () => Promise<Result>): Promise<Result> {
    if (this.#last === undefined || nowMs - this.#last.atMs >= CACHE_MS) {
      this.#last = { result: send(), atMs: nowMs };
    }
    try {
      return await this.#last.result;
    } catch (error) {
      this.forget();
      throw error;
    }
  }

  forget(): void {
    this.#last = undefined;
  }
}

/**
 * The keys, rights and index reads that the revision stores of all stacks share, so that many
 * children do not each ask for them. Methods throw `ClusterError`.
 */
class StoreAccess {
  readonly indexes: RevisionIndexReader;
  readonly #ports: Pick<StackSetup["ports"], "agentCluster" | "clock" | "contentKeys">;
  readonly #namespace: string;
  readonly #keysRead = new CachedRequest<JsonObject | undefined>();
  readonly #keysCreate = new CachedRequest<JsonObject>();
  readonly #namespaceReview = new CachedRequest<readonly string[]>();
  #opened: { readonly secret: JsonObject; readonly keys: ContentDigester | undefined } | undefined;

  constructor({ ports: { agentCluster, clock, contentKeys }, agentNamespace }: StackSetup) {
    this.#ports = { agentCluster, clock, contentKeys };
    this.#namespace = agentNamespace;
    this.indexes = new RevisionIndexReader(this.#ports);
  }

  /** The digest keys, if there are any. The result is the same object until they change. */
  async readKeys(): Promise<ContentDigester | undefined> {
    const { agentCluster, clock } = this.#ports;
    const secret = await this.#keysRead.get(clock.now(), async () =>
      readLive(agentCluster, digestKeysRef(this.#namespace)),
    );
    if (secret === undefined) this.#keysRead.forget();
    return secret && this.#open(secret);
  }

  /** Makes the next call read the keys again, because another process may have changed them. */
  forgetKeys(): void {
    this.#keysRead.forget();
  }

  async readOrCreateKeys(): Promise<ContentDigester> {
    const keys = (await this.readKeys()) ?? this.#open(await this.#createKeys());
    if (keys !== undefined) return keys;
    const key = objectKey(digestKeysRef(this.#namespace).id);
    throw new ClusterError("invalid", `${key} has no valid key; delete it to have it recreated`);
  }

  /** Whether the agent may use every Secret in its namespace, as separate parts require. */
  async mayUseAnyName(): Promise<boolean> {
    return (await this.#reviewNamespace()).length === SECRET_VERBS.length;
  }

  async mayUse({ id }: ObjectRef): Promise<boolean> {
    if (await this.mayUseAnyName()) return true;
    return (await this.#review(id.name)).length === SECRET_VERBS.length;
  }

  /**
   * Creates a Secret that was just found missing. RBAC can limit a server-side apply by name, but
   * not a POST. A POST is preferred, because it fails if another process was first.
   */
  readonly create = async (request: CreateRequest): Promise<JsonObject> => {
    const { agentCluster } = this.#ports;
    if ((await this.#reviewNamespace()).includes("create")) return agentCluster.create(request);
    return (await agentCluster.apply({ ...request, isDryRun: false })).object;
  };

  async #createKeys(): Promise<JsonObject> {
    const secret = await this.#keysCreate.get(this.#ports.clock.now(), async () =>
      createDigestKeys(this.#ports, this.#namespace, this.create),
    );
    this.#keysCreate.forget();
    return secret;
  }

  #open(secret: JsonObject): ContentDigester | undefined {
    if (this.#opened === undefined || !isJsonEqual(this.#opened.secret["data"], secret["data"])) {
      this.#opened = { secret, keys: this.#ports.contentKeys.open(secret) };
    }
    return this.#opened.keys;
  }

  async #reviewNamespace(): Promise<readonly string[]> {
    return this.#namespaceReview.get(this.#ports.clock.now(), async () => this.#review(""));
  }

  /** @returns the verbs that are allowed. */
  async #review(name: string): Promise<readonly string[]> {
    const secrets = { namespace: this.#namespace, group: "", resource: "secrets", name };
    const results = await Promise.all(
      SECRET_VERBS.map(async (verb) => this.#ports.agentCluster.isAllowed?.({ ...secrets, verb })),
    );
    return SECRET_VERBS.filter((_, index) => results[index] === true);
  }
}

const accessByAgent = new WeakMap<object, StoreAccess>();

/** The access that all stacks of a term, or of a command, share. */
export function storeAccessOf(setup: StackSetup): StoreAccess {
  const key = setup.term ?? setup.stacks;
  const access = accessByAgent.get(key) ?? new StoreAccess(setup);
  accessByAgent.set(key, access);
  return access;
}
