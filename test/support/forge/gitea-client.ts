import { request } from "undici";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";

/** The password of the users that tests create. */
const PASSWORD = "a-long-enough-password";

export interface GiteaUser {
  readonly user: string;
  readonly token: string;
}

/** A newly created repository. */
export interface GiteaRepository {
  /** `owner/name` */
  readonly path: string;
  /** The tip of `main`. */
  readonly commit: string;
}

/**
 * A user of Gitea's API, who creates repositories, commits, merges, and reads what others wrote.
 */
export class GiteaClient {
  readonly user: string;
  readonly token: string;
  readonly #api: string;

  constructor(api: string, { user, token }: GiteaUser) {
    this.#api = api;
    this.user = user;
    this.token = token;
  }

  /**
   * Sends an API request and returns its JSON response.
   * @throws with the response text for any status other than 2xx.
   */
  async request(
    method: "GET" | "POST" | "PATCH" | "PUT" | "DELETE",
    path: string,
    body?: Json,
  ): Promise<Json> {
    const response = await request(`${this.#api}${path}`, {
      method,
      headers: { authorization: `token ${this.token}`, "content-type": "application/json" },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.body.text();
    if (response.statusCode >= 300) {
      throw new Error(`${method} ${path}: ${response.statusCode} ${text}`);
    }
    const value: unknown = text === "" ? null : JSON.parse(text);
    return isJsonObject(value) || isJsonList(value) ? value : null;
  }

  /** Creates a repository with one commit on `main`. */
  async makeRepository(name: string, options: JsonObject = {}): Promise<GiteaRepository> {
    const payload = { name, auto_init: true, default_branch: "main", ...options };
    await this.request("POST", "/user/repos", payload);
    const path = `${this.user}/${name}`;
    return { path, commit: await this.tipOf(path, "main") };
  }

  /** Writes files in one commit and returns its id; a branch that does not exist begins at `main`. */
  async commitFiles(
    path: string,
    commit: { readonly branch: string; readonly files: Readonly<Record<string, string>> },
  ): Promise<string> {
    const { branch, files } = commit;
    const branchExists = await this.hasBranch(path, branch);
    const payload = await this.request("POST", `/repos/${path}/contents`, {
      message: `Change ${Object.keys(files).join(", ")}`,
      ...(branchExists ? { branch } : { branch: "main", new_branch: branch }),
      files: Object.entries(files).map(([file, text]) => ({
        operation: "upload",
        path: file,
        content: Buffer.from(text, "utf8").toString("base64"),
      })),
    });
    return textAt(payload, "commit", "sha") ?? "";
  }

  async hasBranch(path: string, branch: string): Promise<boolean> {
    try {
      await this.tipOf(path, branch);
      return true;
    } catch (error) {
      if (/: 404 /.test(String(error))) return false;
      throw error;
    }
  }

  async tipOf(path: string, branch: string): Promise<string> {
    const branchInfo = await this.request("GET", `/repos/${path}/branches/${branch}`);
    return textAt(branchInfo, "commit", "id") ?? "";
  }

  /** Merges as soon as the server has finished its mergeability check. */
  async merge(path: string, number: number, method = "merge"): Promise<void> {
    const deadline = Date.now() + 30_000;
    for (;;) {
      try {
        await this.request("POST", `/repos/${path}/pulls/${number}/merge`, { Do: method });
        return;
      } catch (error) {
        if (!/: 405 /.test(String(error)) || Date.now() > deadline) throw error;
      }
    }
  }

  /** Statuses of a commit, newest first, as `context state description`. */
  async statusesOf(path: string, commit: string): Promise<readonly string[]> {
    // The server sorts by time in whole seconds, so sort by id.
    return listOf(await this.request("GET", `/repos/${path}/statuses/${commit}`))
      .toSorted((a, b) => (numberAt(b, "id") ?? 0) - (numberAt(a, "id") ?? 0))
      .map(
        (each) =>
          `${textAt(each, "context")} ${textAt(each, "status")} ${textAt(each, "description")}`,
      );
  }

  /** Creates a user with a token of these scopes. Requires an administrator. */
  async makeUser(name: string, scopes: readonly string[] = ["all"]): Promise<GiteaClient> {
    await this.request("POST", "/admin/users", {
      username: name,
      email: `${name}@example.com`,
      password: PASSWORD,
      must_change_password: false,
    });
    return new GiteaClient(this.#api, {
      user: name,
      token: await this.makeToken(name, PASSWORD, scopes),
    });
  }

  /** Revokes the tokens of a user created by `makeUser`. */
  async revokeTokens({ user }: GiteaClient): Promise<void> {
    const authorization = `Basic ${Buffer.from(`${user}:${PASSWORD}`).toString("base64")}`;
    const tokensUrl = `${this.#api}/users/${user}/tokens`;
    const response = await request(tokensUrl, { headers: { authorization } });
    const tokens: unknown = await response.body.json();
    for (const token of isJsonList(tokens) ? tokens : []) {
      const deleteResponse = await request(`${tokensUrl}/${numberAt(token, "id")}`, {
        method: "DELETE",
        headers: { authorization },
      });
      await deleteResponse.body.dump();
      if (deleteResponse.statusCode >= 300) {
        throw new Error(`a token of ${user}: ${deleteResponse.statusCode}`);
      }
    }
  }

  /** Gives a user created by `makeUser` a new token. */
  async renewToken({ user }: GiteaClient): Promise<GiteaClient> {
    return new GiteaClient(this.#api, {
      user,
      token: await this.makeToken(user, PASSWORD, ["all"]),
    });
  }

  async makeToken(user: string, password: string, scopes: readonly string[]): Promise<string> {
    const response = await request(`${this.#api}/users/${user}/tokens`, {
      method: "POST",
      headers: {
        authorization: `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`,
        "content-type": "application/json",
      },
      body: JSON.stringify({ name: scopes.join("-").replaceAll(":", "-"), scopes }),
    });
    const payload: unknown = await response.body.json();
    if (!isJsonObject(payload)) throw new Error(`no token for ${user}`);
    return textAt(payload, "sha1") ?? "";
  }
}

function listOf(value: Json): readonly Json[] {
  return isJsonList(value) ? value : [];
}
