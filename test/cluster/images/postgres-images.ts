import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { installPrograms, programPath } from "../../support/real/programs.ts";
import { run } from "../../support/real/run.ts";
import { cached } from "./cache.ts";
import { writeArchive } from "./small-images.ts";

export type PostgresVersion = "15" | "16";

/** initdb refuses to run as root, or as a user without a name. */
export const POSTGRES_USER_ID = 999;

/** Below the package's prefix. initdb loads the two modules. */
const PACKAGE_PROGRAMS = [
  "bin/postgres",
  "bin/initdb",
  "bin/psql",
  "lib/plpgsql.so",
  "lib/dict_snowball.so",
];
/** What the pods' scripts need from this machine. */
const HOST_PROGRAMS = ["/bin/sh", "/bin/chown", "/bin/rm", "/bin/sleep"];

export function postgresImage(version: PostgresVersion): string {
  return `registry.example/postgres:${version}`;
}

/** An archive with conda-forge's PostgreSQL and a shell. Each file keeps its path, because the build refers to its prefix. */
export async function postgresArchive(version: PostgresVersion): Promise<string> {
  const name = `postgres-${version}` as const;
  const missing = installPrograms([name]);
  if (missing.length > 0) throw new Error(`Cannot build the image: ${missing.join("; ")}`);
  const prefix = dirname(dirname(programPath(name)));
  const programs = [...PACKAGE_PROGRAMS.map((each) => join(prefix, each)), ...HOST_PROGRAMS];
  const config = { Env: [`PATH=${prefix}/bin:/bin`], User: String(POSTGRES_USER_ID) };
  return cached(name, [prefix, await readFile(import.meta.filename)], async (path) =>
    writeArchive(path, { [postgresImage(version)]: config }, async (root) => {
      const libraries = (await run(["ldd", ...programs])).match(/\/\S+(?= \(0x)/g) ?? [];
      for (const file of new Set([...programs, ...libraries, join(prefix, "share")])) {
        await cp(file, join(root, file), { recursive: true, dereference: true });
      }
      await mkdir(join(root, "etc"));
      await writeFile(join(root, "etc/passwd"), `postgres:x:${POSTGRES_USER_ID}:0::/:/bin/sh\n`);
    }),
  );
}
