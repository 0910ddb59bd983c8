const TASK =
  /(?<!Cron|Scheduled)(?:Backup|Benchmark|Build|Execution|Experiment|Job|JobSet|Migration|Operation|OpsRequest|Promotion|Restore|Run|Snapshot|Task|Test|Workflow)$/;

const RECORD =
  /(?:Account|ACL|Acl|Alert|Binding|Bucket|Credentials?|Dashboard|Entry|Folder|Grant|Group|Index|Key|Mapping|Permission|Policy|Queue|Record|Role|Route|Rule|Schema|Secret|Subscription|Team|Template|Token|Topic|User|Zone)$/;
/** Groups of machines have something to start. */
const MACHINES = /(?:Instance|Node|Pod|Replication|Scaling|Server|Worker)Group$/;

/** Whether the kind runs to completion, so that `Running` or `Accepted` means unfinished. */
export function isTask(kind: string): boolean {
  return TASK.test(kind);
}

/** Whether the kind stands for a setting or an entry in another system. It has nothing to start, so `Created` is final. */
export function isRecord(kind: string): boolean {
  return RECORD.test(kind) && !MACHINES.test(kind);
}
