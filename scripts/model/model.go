// Package model tests that eucad keeps the bytes that it was given. Its tests run a front end and
// a zone's head as real processes on loopback, with the real importer, object store and volume
// server. Only the guests are simulated: a test takes their place at the volumes' NBD sockets.
//
// EUCAD_SEED repeats a run, EUCAD_SLOW makes it long, and EUCAD_BINARY names a binary to test
// instead of building one.
//
// TestBytes compares stored bytes with a model. TestHistories checks linearizability while front ends are frozen,
// killed and cut off. To confirm that they work, disable one guard and run with EUCAD_SEED=1. The first guard is for
// TestHistories, and the others are for TestBytes:
//
//   - request.check in net/stale: a call ran after its client had gone.
//   - Storage.Verify in store/backup/identity: the front end starts without its object index.
//   - verifyKept in store/backup: prune deleted the last good backup.
//   - The replaced stores in readHistory, also there: an object's KMS key does not exist.
//   - Paused in store/module/deletion: an object is gone after a jump of the clock.
//   - CheckObject in store/backup/datakey: check passes an object that cannot be decrypted.
//
// testdata/released holds a small cloud of each release. Its README says how to add one.
package model
