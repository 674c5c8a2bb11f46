<?php
// usage: client.php produce|consume TOPIC_URL STOP_FILE
// The producer repeats an earlier send after each new one, so that some repeats span the change of leader.
[, $role, $topic, $stop] = $argv;

function post(string $url, string $body, array $headers = []): array
{
    for (;; usleep(100_000)) {
        $curl = curl_init($url);
        curl_setopt_array($curl, [
            CURLOPT_POSTFIELDS => $body,
            CURLOPT_HTTPHEADER => $headers,
            CURLOPT_RETURNTRANSFER => true,
            CURLOPT_PROXY => '',
        ]);
        $text = curl_exec($curl);
        $status = curl_getinfo($curl, CURLINFO_RESPONSE_CODE);
        if ($text === false || $status === 429 || $status >= 500) continue;
        if ($status !== 200) throw new RuntimeException($text);
        return json_decode($text, true, flags: JSON_THROW_ON_ERROR);
    }
}

for ($n = 0; !file_exists($stop); $n++) {
    if ($role === 'produce') {
        foreach ([$n, max(0, $n - 10)] as $i) post("$topic/messages", "php-$i", ["Idempotency-Key: php-$i"]);
        echo "php-$n\n";
        continue;
    }
    $messages = post("$topic/groups/php/receive?max=32&wait=1&invisible=10", '')['messages'];
    foreach ($messages as $message) echo $message['body'], "\n";
    post("$topic/groups/php/ack", json_encode(['receipts' => array_column($messages, 'receipt')]));
}
