import { testTranscripts } from "../../../../test/support/kubectl/transcript-tests.ts";

testTranscripts("workloads");
// These transcripts drain the node, so they need their own cluster.
testTranscripts("nodes");
