import io.openmessaging.storage.dledger.client.DLedgerClient;
import io.openmessaging.storage.dledger.protocol.DLedgerResponseCode;
import io.openmessaging.storage.dledger.protocol.LeadershipTransferResponse;

/** Transfers the leadership of an Apache DLedger group. Arguments: GROUP PEERS FROM_ID TO_ID TERM. */
public final class Transfer {
  public static void main(String[] args) {
    DLedgerClient client = new DLedgerClient(args[0], args[1]);
    client.startup();
    LeadershipTransferResponse response = client.leadershipTransfer(args[2], args[3], Long.parseLong(args[4]));
    System.out.println(DLedgerResponseCode.valueOf(response.getCode()));
    System.exit(response.getCode() == DLedgerResponseCode.SUCCESS.getCode() ? 0 : 1);
  }
}
