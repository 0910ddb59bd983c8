import { installGitHubDescription } from "../forge/github/download.ts";
import { installPrograms } from "./programs.ts";
import { buildRelease, LAST_RELEASE } from "./release-builds.ts";

// `npm run test:setup`: fills the cache folder with what `npm run test:real` needs, and lists everything
// that is still missing.
const missing = installPrograms();
try {
  installGitHubDescription();
} catch (error) {
  missing.push(`GitHub's API description could not be installed: ${String(error)}`);
}
try {
  buildRelease(LAST_RELEASE);
} catch (error) {
  missing.push(`the last release could not be built, which needs a full clone: ${String(error)}`);
}
if (missing.length > 0) {
  process.stderr.write(`The real test suites cannot run:\n- ${missing.join("\n- ")}\n`);
  process.exitCode = 1;
}
