import { mkdirSync, realpathSync, statSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";

const WRITABLE_BY_OTHERS = 0o022;
/** In such a folder, as in /tmp, only its owner can replace an entry. */
const STICKY = 0o1000;

/**
 * Creates the folder for Node's compile cache. Node runs what it finds there, so the result is `undefined`
 * if another user could write to the folder or replace it. It is also `undefined` if the folder cannot be made.
 */
export function prepareCompileCache(
  { HOME: home, XDG_CACHE_HOME: caches }: Readonly<Record<string, string | undefined>>,
  userId: number | undefined,
): string | undefined {
  const base = caches || home;
  if (base === undefined || !isAbsolute(base)) return undefined;
  try {
    // Under sudo, it may be another user's, who could not remove what root leaves there.
    if (statSync(base).uid !== userId) return undefined;
    const path = join(base, caches ? "" : ".cache", "lockstep");
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const folder = realpathSync.native(path);
    const { uid, mode } = statSync(folder);
    const isPrivate = uid === userId && (mode & WRITABLE_BY_OTHERS) === 0;
    return isPrivate && hasSafeAncestors(folder, userId) ? folder : undefined;
  } catch {
    return undefined;
  }
}

function hasSafeAncestors(folder: string, userId: number): boolean {
  const parent = dirname(folder);
  if (parent === folder) return true;
  const { uid, mode } = statSync(parent);
  const isProtected = (mode & WRITABLE_BY_OTHERS) === 0 || (mode & STICKY) !== 0;
  return (uid === userId || uid === 0) && isProtected && hasSafeAncestors(parent, userId);
}
