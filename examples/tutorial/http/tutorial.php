<?php
// The HTTP program of docs/tutorial.md.

function send(string $topic, string $body, string $key, ?string $messageGroup = null): void
{
    $query = http_build_query(['messageGroup' => $messageGroup]);
    post("$topic/messages?$query", $body, ["Idempotency-Key: $key"]);
    echo "sent $body\n";
}

function sendAll(string $topic, ?string $messageGroup, array $bodies): void
{
    foreach ($bodies as $body) {
        send($topic, $body, newKey(), $messageGroup);
        usleep(250_000); // The pause leaves you time to kill the leader.
    }
}

function consume(string $topic, string $group): void
{
    $path = "$topic/groups/$group";
    while ($message = post("$path/receive?max=1&wait=3&invisible=30")['messages'][0] ?? null) {
        $receipts = [$message['receipt']];
        $answer = process($message)
            ? post("$path/ack", json_encode(['receipts' => $receipts]))
            : post("$path/extend", json_encode(['receipts' => $receipts, 'invisible' => 1]));
        foreach (array_column($answer['results'], 'error') as $error) error_log($error['message']);
    }
}

function process(array $message): bool
{
    $ok = $message['body'] !== 'flaky' || $message['attempt'] > 1;
    echo $ok ? 'processed' : 'failed', " $message[body] attempt=$message[attempt]\n";
    return $ok;
}

function pay(string $topic, array $payments): void
{
    $db = new PDO('sqlite:' . __DIR__ . '/shop.db');
    $db->exec('CREATE TABLE IF NOT EXISTS payments (name); CREATE TABLE IF NOT EXISTS outbox (id PRIMARY KEY, body)');
    foreach ($payments as $payment) {
        $db->beginTransaction();
        $db->prepare('INSERT INTO payments VALUES (?)')->execute([$payment]);
        $db->prepare('INSERT INTO outbox VALUES (?, ?)')->execute([newKey(), $payment]);
        $payment === 'declined' ? $db->rollBack() : $db->commit();
    }
    foreach ($db->query('SELECT id, body FROM outbox ORDER BY rowid')->fetchAll() as [$id, $body]) {
        send($topic, $body, key: $id);
        $db->prepare('DELETE FROM outbox WHERE id = ?')->execute([$id]);
    }
}

function newKey(): string
{
    return bin2hex(random_bytes(16));
}

/** Repeats the request on the next member after a lost connection, a 429 or a 5xx. */
function post(string $path, string $body = '', array $headers = []): array
{
    static $member = 0;
    $endpoints = explode(';', getenv('ENDPOINTS'));
    $scheme = getenv('ACCESS_KEY') ? 'https' : 'http';
    // All retries of a send must fall within the deduplication window.
    $deadline = time() + 60;
    while (true) {
        $curl = curl_init("$scheme://$endpoints[$member]/v1/topics/$path");
        curl_setopt_array($curl, [
            CURLOPT_POSTFIELDS => $body,
            CURLOPT_HTTPHEADER => $headers,
            CURLOPT_RETURNTRANSFER => true,
            CURLOPT_TIMEOUT => 15,
        ]);
        if (getenv('ACCESS_KEY')) curl_setopt($curl, CURLOPT_USERPWD, getenv('ACCESS_KEY') . ':' . getenv('SECRET_KEY'));
        if (getenv('CURL_CA_BUNDLE')) curl_setopt($curl, CURLOPT_CAINFO, getenv('CURL_CA_BUNDLE'));
        $answer = curl_exec($curl);
        $status = $answer === false ? 0 : curl_getinfo($curl, CURLINFO_RESPONSE_CODE);
        if ($status === 200) return json_decode($answer, true);
        $cause = $answer ?: curl_error($curl);
        $isTemporary = $status === 0 || $status === 429 || $status >= 500;
        if (!$isTemporary || time() > $deadline) throw new RuntimeException($cause);
        error_log("retrying: $cause");
        $member = ($member + 1) % count($endpoints);
        sleep(1);
    }
}

match ($argc < 4 ? '' : $argv[1]) {
    'send' => sendAll($argv[2], null, array_slice($argv, 3)),
    'ordered' => sendAll($argv[2], $argv[3], array_slice($argv, 4)),
    'pay' => pay($argv[2], array_slice($argv, 3)),
    'consume' => consume($argv[2], $argv[3]),
    default => throw new InvalidArgumentException(
        'usage: send|pay TOPIC BODY... | ordered TOPIC MESSAGE_GROUP BODY... | consume TOPIC GROUP'),
};
