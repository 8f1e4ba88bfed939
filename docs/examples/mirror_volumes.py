"""Mirrors all volumes by watching the JSON API, and prints their names after each change.

Usage: mirror_volumes.py, with KEELSON_SERVER, KEELSON_CA and KEELSON_TOKEN set.
"""

import http.client
import itertools
import json
import os
import ssl
import sys
import time
from contextlib import closing

OUT_OF_RANGE, UNAVAILABLE = 11, 14
TLS = ssl.create_default_context(cafile=os.environ["KEELSON_CA"])
HEADERS = {
    "Authorization": f"Bearer {os.environ['KEELSON_TOKEN']}",
    "Content-Type": "application/json",
}


class ApiError(Exception):
    def __init__(self, status):
        super().__init__(status["message"])
        self.code = status["code"]


def watch(server, version):
    # Keepalives arrive every 20 seconds, so a timeout means that the server is gone.
    with closing(http.client.HTTPSConnection(server, context=TLS, timeout=60)) as connection:
        body = json.dumps({"resourceVersion": version})
        connection.request("POST", "/keelson.v1.VolumeService/WatchVolumes", body, HEADERS)
        response = connection.getresponse()
        if response.status != 200:
            raise ApiError(json.load(response))
        for line in response:
            if line.strip() and line.endswith(b"\n"):
                message = json.loads(line)
                if "error" in message:
                    raise ApiError(message["error"])
                yield message["result"]


def mirror(servers):
    """Yields all volumes by UID, whenever they may have changed."""
    volumes, version = {}, 0
    for server in itertools.cycle(servers):
        if version == 0:
            volumes = {}
        try:
            for event in watch(server, version):
                if event["type"] == "WATCH_TYPE_DELETED":
                    volumes.pop(event["volume"]["meta"]["uid"], None)
                elif "volume" in event:
                    volumes[event["volume"]["meta"]["uid"]] = event["volume"]
                # The version is 0 until the listing is complete.
                version = int(event.get("resourceVersion", 0))
                if version != 0:
                    yield volumes
        except ApiError as error:
            if error.code == OUT_OF_RANGE:
                version = 0
            elif error.code != UNAVAILABLE:
                sys.exit(f"error: {error}")
        except (OSError, http.client.HTTPException) as error:
            print(f"{server}: {error}", file=sys.stderr)
        time.sleep(1)


if __name__ == "__main__":
    for current in mirror(os.environ["KEELSON_SERVER"].split(",")):
        names = sorted(volume["meta"]["qualifiedName"] for volume in current.values())
        print(json.dumps(names), flush=True)
