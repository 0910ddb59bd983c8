import { createHash, randomUUID } from "node:crypto";
import { mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, isAbsolute, join } from "node:path";
import { z } from "zod";
import { ServerError } from "../../core/model/base/errors.ts";
import { parseJson } from "../../core/model/object/json.ts";
import { errorCode } from "../files/errors.ts";
import { homeFolder } from "../files/paths.ts";

const loginSchema = z.object({
  server: z.string(),
  token: z.string(),
  caFile: z.string().optional(),
});
type StoredLogin = z.output<typeof loginSchema>;

/** The user's login for one server. Methods throw `ServerError`. */
export class LoginFile {
  readonly #server: string;
  readonly #path: string;

  /** @param configHome The value of `XDG_CONFIG_HOME`. */
  constructor(server: string, configHome = "") {
    const folder = isAbsolute(configHome) ? configHome : join(homeFolder(), ".config");
    const name = createHash("sha256").update(server).digest("hex").slice(0, 32);
    this.#server = server;
    this.#path = join(folder, "lockstep", "logins", `${name}.json`);
  }

  /** A damaged file counts as no login. */
  async read(): Promise<StoredLogin | undefined> {
    const text = await readFile(this.#path, "utf8").catch((error: unknown) =>
      ["ENOENT", "ENOTDIR"].includes(errorCode(error) ?? "") ? "" : this.#fail(error),
    );
    const login = loginSchema.safeParse(parseJson(text)).data;
    return login?.server === this.#server ? login : undefined;
  }

  /** Replaces the file, because an existing one would keep its mode. */
  async write(login: Omit<StoredLogin, "server">): Promise<void> {
    const draft = `${this.#path}.${randomUUID()}`;
    try {
      await mkdir(dirname(draft), { recursive: true, mode: 0o700 });
      const text = JSON.stringify({ server: this.#server, ...login });
      await writeFile(draft, text, { flag: "wx", mode: 0o600 });
      await rename(draft, this.#path);
    } catch (error) {
      await rm(draft, { force: true }).catch(() => undefined);
      this.#fail(error);
    }
  }

  async remove(): Promise<void> {
    await rm(this.#path, { force: true }).catch((error: unknown) => this.#fail(error));
  }

  #fail(error: unknown): never {
    const code = errorCode(error);
    if (code === undefined) throw error;
    throw new ServerError("login-file", `cannot use the login file ${this.#path}: ${code}`);
  }
}
