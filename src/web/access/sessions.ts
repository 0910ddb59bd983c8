import { createHash, randomBytes } from "node:crypto";
import pLimit from "p-limit";
import { z } from "zod";
import { retryConflicts } from "../../agent/runtime/errors.ts";
import { takeFitting } from "../../core/model/base/encoding.ts";
import { type JsonObject, parseJson, textAt } from "../../core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../core/model/object/live-object.ts";
import type { ObjectRef } from "../../core/model/object/object-id.ts";
import type { ClusterPort } from "../../ports/cluster-port.ts";
import type { RevocableToken, VerifiedLogin } from "../../ports/login-ports.ts";
import { sealToken, unsealToken } from "./sealed-token.ts";

/** `cacheMs` is how long another replica may accept a session that has ended. */
const LIMITS = { perUser: 10, bytes: 700_000, cacheMs: 2_000 } as const;

const texts = z.array(z.string());
const sessionsSchema = z.array(
  z.object({
    hash: z.string(),
    endsAtMs: z.number(),
    /** Its `text` is encrypted. The key is required, so that no session escapes the review of its token. */
    token: z
      .object({ issuer: z.enum(["cluster", "provider"]), text: z.string(), endsAtMs: z.number() })
      .nullable(),
    identity: z.object({
      username: z.string(),
      groups: texts,
      uid: z.string().optional(),
      extra: z.record(z.string(), texts).optional(),
      warning: z.string().optional(),
    }),
  }),
);
type StoredSession = Omit<VerifiedLogin, "token"> & {
  readonly hash: string;
  readonly token: RevocableToken | null;
};

export function randomKey(): string {
  return randomBytes(32).toString("base64url");
}

interface SessionOptions {
  readonly cluster: Pick<ClusterPort, "read" | "apply">;
  readonly secret: ObjectRef;
  /** The login settings. A change of them ends every session. */
  readonly settings: string;
  readonly now: () => number;
}

/**
 * The sessions of all replicas, in one Secret. A cookie is a random key, of which the Secret has only
 * a hash. That key also encrypts the login's token, so read access to the Secret is not enough to log in.
 * Methods throw `ClusterError`.
 */
export class SessionStore {
  readonly #options: SessionOptions;
  /** One request at a time, however many unknown cookies arrive. */
  readonly #inTurn = pLimit(1);
  /** Newest first. */
  #sessions: readonly StoredSession[] = [];
  #readAtMs = -Infinity;
  #readCount = 0;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  async find(key: string): Promise<VerifiedLogin | undefined> {
    const { now } = this.#options;
    const hash = this.#hashOf(key);
    const lookUp = () => this.#sessions.find((each) => each.hash === hash && each.endsAtMs > now());
    // An unknown session may just have begun on another replica.
    if (lookUp() === undefined || now() - this.#readAtMs > LIMITS.cacheMs) {
      const readCount = this.#readCount;
      await this.#inTurn(async () => readCount === this.#readCount && this.#read());
    }
    const stored = lookUp();
    if (stored === undefined) return undefined;
    const { identity, endsAtMs, token } = stored;
    if (token === null) return { identity, endsAtMs };
    const text = unsealToken(token.text, key);
    return text === undefined ? undefined : { identity, endsAtMs, token: { ...token, text } };
  }

  /** Ends the oldest sessions if there are too many. @returns the key for the cookie. */
  async begin(login: VerifiedLogin, key = randomKey()): Promise<string> {
    await this.#change((sessions) => {
      const own = sessions.filter((each) => each.identity.username === login.identity.username);
      const surplus = own.slice(LIMITS.perUser - 1);
      const others = sessions.filter((each) => !surplus.includes(each));
      return takeFitting([this.#toStored(login, key), ...others], LIMITS.bytes);
    });
    return key;
  }

  /** Gives a session a new key and content. Of several replicas that try, one succeeds. */
  async replace(key: string, newKey: string, login: VerifiedLogin): Promise<boolean> {
    const hash = this.#hashOf(key);
    let isFound = false;
    await this.#change((sessions) => {
      isFound = sessions.some((each) => each.hash === hash);
      return sessions.map((each) => (each.hash === hash ? this.#toStored(login, newKey) : each));
    });
    return isFound;
  }

  async end(key: string): Promise<void> {
    await this.#change((sessions) => sessions.filter(({ hash }) => hash !== this.#hashOf(key)));
  }

  #toStored({ identity, endsAtMs, token }: VerifiedLogin, key: string): StoredSession {
    const sealed = token === undefined ? null : { ...token, text: sealToken(token.text, key) };
    return { identity, endsAtMs, hash: this.#hashOf(key), token: sealed };
  }

  #hashOf(key: string): string {
    return createHash("sha256").update(`${this.#options.settings} ${key}`).digest("base64url");
  }

  async #read(): Promise<JsonObject | undefined> {
    const { cluster, now, secret } = this.#options;
    const startedAtMs = now();
    this.#readCount += 1;
    // A failed read leaves no session, so that those who waited for it are denied too.
    const observed = await cluster.read(secret).catch((error: unknown) => {
      this.#sessions = [];
      throw error;
    });
    const live = observed.kind === "present" ? observed.object : undefined;
    const text = Buffer.from(textAt(live, "data", "sessions") ?? "", "base64").toString("utf8");
    this.#sessions = sessionsSchema.safeParse(parseJson(text)).data ?? [];
    this.#readAtMs = startedAtMs;
    return live;
  }

  async #change(
    change: (sessions: readonly StoredSession[]) => readonly StoredSession[],
  ): Promise<void> {
    const { cluster, now, secret: ref } = this.#options;
    await retryConflicts(async () =>
      this.#inTurn(async () => {
        const live = await this.#read();
        const sessions = change(withoutExpired(this.#sessions, now()));
        const { name, namespace } = ref.id;
        const version = live && { uid: uidOf(live), resourceVersion: resourceVersionOf(live) };
        const metadata = { name, namespace, ...version };
        const data = { sessions: Buffer.from(JSON.stringify(sessions)).toString("base64") };
        const body = { apiVersion: "v1", kind: "Secret", metadata, data };
        await cluster.apply({ ref, body, isDryRun: false });
        this.#sessions = sessions;
      }),
    );
  }
}

/** With `sessionLength`, a session may outlast its token, which then only takes up space. */
function withoutExpired(
  sessions: readonly StoredSession[],
  nowMs: number,
): readonly StoredSession[] {
  return sessions
    .filter(({ endsAtMs }) => endsAtMs > nowMs)
    .map((each) => (each.token && each.token.endsAtMs <= nowMs ? { ...each, token: null } : each));
}
