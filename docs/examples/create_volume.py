"""Create a 1 GiB volume and wait until it is ready. Usage: create_volume.py NAME"""

import os
import sys
from pathlib import Path

import grpc
from keelson.v1 import volume_pb2 as pb
from keelson.v1.volume_pb2_grpc import VolumeServiceStub


def connect() -> grpc.Channel:
    credentials = grpc.composite_channel_credentials(
        grpc.ssl_channel_credentials(Path(os.environ["KEELSON_CA"]).read_bytes()),
        grpc.access_token_call_credentials(os.environ["KEELSON_TOKEN"]),
    )
    return grpc.secure_channel(os.environ["KEELSON_SERVER"], credentials)


def create_volume(volumes: VolumeServiceStub, name: str) -> pb.Volume:
    # Repeating a create with the same name and spec is safe.
    spec = pb.VolumeSpec(size_bytes=1 << 30)
    volumes.CreateVolume(pb.CreateVolumeRequest(name=name, spec=spec), timeout=30)

    # A watch sends the current state first, then every change.
    for event in volumes.WatchVolumes(pb.WatchVolumesRequest(name=name), timeout=300):
        if event.volume.status.phase == pb.VOLUME_PHASE_READY:
            return event.volume
    sys.exit(f"error: the watch ended before {name} was ready")


if __name__ == "__main__":
    try:
        with connect() as channel:
            volume = create_volume(VolumeServiceStub(channel), sys.argv[1])
    except grpc.RpcError as error:
        sys.exit(f"error: {error.code().name}: {error.details()}")
    nodes = ", ".join(replica.node for replica in volume.status.replicas)
    print(f"{volume.meta.name} is ready on {nodes}")
