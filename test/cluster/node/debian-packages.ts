import { mkdir, readdir, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../support/real/run.ts";
import { cached } from "../images/cache.ts";

/** The names are those of Debian 12. */
const PACKAGES = [
  "busybox-static",
  "containerd",
  "containernetworking-plugins",
  "iptables",
  "libip4tc2",
  "libip6tc2",
  "libnetfilter-conntrack3",
  "libnfnetlink0",
  "libnftnl11",
  "libxtables12",
  "runc",
];

/** A folder with the node's packages. They are unpacked, because installing them would enable system services. */
export async function unpackedPackages(): Promise<string> {
  return cached("node-packages", PACKAGES, async (folder) => {
    await mkdir(folder);
    await run(["apt-get", "download", ...PACKAGES], { cwd: folder });
    for (const file of await readdir(folder)) {
      await run(["dpkg", "--extract", file, "."], { cwd: folder });
      await rm(join(folder, file));
    }
    for (const name of ["iptables", "ip6tables"]) {
      for (const suffix of ["", "-save", "-restore"]) {
        await symlink("xtables-nft-multi", join(folder, "usr/sbin", name + suffix));
      }
    }
  });
}
