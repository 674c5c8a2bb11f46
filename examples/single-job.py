"""A job that runs on one host at a time. Start several copies: when one stops, the next takes over.

pip install grpcio grpcio-tools, then with PYTHONPATH set to the package's proto directory:
PYTHONPATH=proto python3 examples/single-job.py localhost:8081,localhost:8082,localhost:8083
"""
import os, socket, sys, time, uuid
import grpc

pb, services = grpc.protos_and_services("dledger/v1/ledger.proto")
members = [services.LedgerStub(grpc.insecure_channel(address)) for address in sys.argv[1].split(",")]
LEDGER, LABEL, STEP_SECONDS = "example-job", f"{socket.gethostname()}:{os.getpid()}", 0.5

class LeaseLost(Exception):
    pass

def call(method, request, until=float("inf")):
    """Tries the members in turn. Returns the response, and the time at which its request was sent."""
    while (sent := time.monotonic()) < until:
        try:
            return getattr(members[0], method)(request, timeout=min(2, until - sent)), sent
        except grpc.RpcError as error:
            code = dict(error.trailing_metadata() or ()).get("dledger-code")
            if code == "WRITER_FENCED":
                break
            if code not in ("BUSY", "DISK_FULL") and error.code().name not in ("UNAVAILABLE", "DEADLINE_EXCEEDED"):
                raise
            print("retrying:", error.details(), file=sys.stderr)
            members.append(members.pop(0))
            time.sleep(0.1)
    raise LeaseLost

def work(token, until):
    """One step of the job. The token has the ledger refuse the write of a host that was paused meanwhile."""
    key = uuid.uuid4().hex
    call("Append", pb.AppendRequest(ledger=LEDGER, entries=[LABEL.encode()], token=token, idempotency_key=key), until)
    print("working with token", token, flush=True)
    time.sleep(STEP_SECONDS)

retention = pb.Retention(entries_max=10_000, when_full=pb.WHEN_FULL_DROP_OLDEST)
call("CreateLedger", pb.CreateLedgerRequest(name=LEDGER, retention=retention))
while True:
    campaign = pb.CampaignRequest(ledger=LEDGER, candidate_id=uuid.uuid4().hex, label=LABEL, wait_ms=1000)
    until = float("inf")
    try:
        while True:
            grant, sent = call("Campaign", campaign, until)  # Waits for its turn, or renews the lease.
            if grant.token:
                # The lease counts from the request, on this host's clock. A step starts only if it can end in time.
                campaign.token, until = grant.token, sent + grant.valid_ms / 1000 - STEP_SECONDS
                if time.monotonic() < until:
                    work(grant.token, until)
    except LeaseLost:
        print("lost the lease", flush=True)
    finally:
        try:
            members[0].Resign(pb.ResignRequest(ledger=LEDGER, candidate_id=campaign.candidate_id), timeout=2)
        except grpc.RpcError:
            pass  # The lease expires by itself.
