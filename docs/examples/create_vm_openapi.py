"""Creates and resizes a VM with a client from openapi-python-client.

Usage: create_vm_openapi.py NAME, with KEELSON_SERVER, KEELSON_CA and KEELSON_TOKEN set.
"""

import os
import ssl
import sys
import uuid

from keelson_api_client import AuthenticatedClient, models
from keelson_api_client.api.virtual_machine_service import (
    create_virtual_machine,
    update_virtual_machine,
)

client = AuthenticatedClient(
    base_url=f"https://{os.environ['KEELSON_SERVER']}",
    token=os.environ["KEELSON_TOKEN"],
    verify_ssl=ssl.create_default_context(cafile=os.environ["KEELSON_CA"]),
)


def change(method, body):
    response = method.sync(client=client, body=body, idempotency_key=str(uuid.uuid4()))
    if isinstance(response, models.RpcStatus):
        sys.exit(response.message)
    return response.virtual_machine


spec = models.VirtualMachineSpec(
    run_policy=models.RunPolicy.RUN_POLICY_HALTED,
    compute=models.ComputeDemand(vcpus=1, memory_bytes=str(2**30)),
)
vm = change(create_virtual_machine, models.CreateVirtualMachineRequest(name=sys.argv[1], spec=spec))
vm = change(
    update_virtual_machine,
    models.UpdateVirtualMachineRequest(
        name=vm.meta.qualified_name,
        expected_uid=vm.meta.uid,
        update_mask="compute.vcpus",
        spec_patch=models.VirtualMachineSpec(compute=models.ComputeDemand(vcpus=2)),
    ),
)
print(f"{vm.meta.name} has {vm.spec.compute.vcpus} vCPUs")
