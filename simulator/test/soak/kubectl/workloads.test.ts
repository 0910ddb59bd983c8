import { testTranscripts } from "../../../../test/support/kubectl/transcript-tests.ts";

testTranscripts("workloads");
// It drains the node, so it needs its own cluster.
testTranscripts("nodes");
