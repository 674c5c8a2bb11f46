"""Moves calls to the next member, because the library takes one address with TLS."""

import sys
import time
from collections import deque


class Failover:
    def __init__(self, endpoints, create):
        """`create` returns a producer or a consumer for one item of `endpoints`."""
        self._endpoints = deque(endpoints)
        self._create = create
        self._client = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._shutdown()

    def retrying(self, call):
        """Repeats `call(client)` on the next endpoint after an error."""
        for _ in range(89):
            client = self.client()
            try:
                return call(client)
            except Exception as error:
                self._move_on(error)
                time.sleep(1)
        return call(self.client())

    def client(self):
        """Returns a started client. Raises if no endpoint lets one start."""
        for _ in range(len(self._endpoints) - 1):
            try:
                return self._started()
            except Exception as error:
                self._move_on(error)
        return self._started()

    def _started(self):
        if self._client is None:
            client = self._create(self._endpoints[0])
            client.startup()
            self._client = client
        return self._client

    def _shutdown(self):
        if self._client is not None:
            self._client.shutdown()
            self._client = None

    def _move_on(self, error):
        if len(self._endpoints) > 1:
            self._shutdown()
            self._endpoints.rotate(-1)
        print(f"retrying on {self._endpoints[0]}: {error}", file=sys.stderr)
