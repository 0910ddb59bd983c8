import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { dirname, join } from "node:path";

/** The mode of Git objects, which are read-only. Other files follow the umask. */
const OBJECT_MODE = 0o444;
const FILE_MODE = 0o666;

/** Larger files are written asynchronously, so that a slow disk cannot block Lease renewals. */
const SYNC_WRITE_BYTES_MAX = 1024 * 1024;

/**
 * The file system for isomorphic-git. Writes are atomic, so `kill -9` leaves no partial pack, index
 * or ref. Like Git by default, it does not fsync each object. Temporary names start with `tmp_`, so
 * `git gc` removes them.
 *
 * The common calls are synchronous, because a fetch makes dozens in a row. If each waited for a
 * turn of the event loop, a busy agent would need many seconds to notice a commit.
 */
export const atomicFs = {
  promises: {
    ...fs.promises,
    stat: async (path: string): Promise<fs.Stats> => fs.statSync(path),
    lstat: async (path: string): Promise<fs.Stats> => fs.lstatSync(path),
    mkdir: async (path: string): Promise<void> => fs.mkdirSync(path),
    readdir: async (path: string): Promise<string[]> => fs.readdirSync(path),
    readFile: async (...args: Parameters<typeof fs.readFileSync>): Promise<string | Buffer> =>
      fs.readFileSync(...args),
    writeFile: writeAtomically,
  },
};

async function writeAtomically(path: string, data: Uint8Array | string): Promise<void> {
  const temporary = join(dirname(path), `tmp_obj_${randomUUID()}`);
  const mode = path.includes("/objects/") ? OBJECT_MODE : FILE_MODE;
  try {
    const write = data.length > SYNC_WRITE_BYTES_MAX ? fs.promises.writeFile : fs.writeFileSync;
    await write(temporary, data, { flag: "wx", mode });
    fs.renameSync(temporary, path);
  } catch (error) {
    // On a full disk, a partial file would keep using space.
    fs.rmSync(temporary, { force: true });
    throw error;
  }
}
