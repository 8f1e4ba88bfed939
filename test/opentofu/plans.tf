# plans.test.ts defines local.v.

# Its output is unknown in every plan that changes a variable.
resource "terraform_data" "late" {
  input = local.v
}

locals {
  value = {
    for name, value in local.v : name => name == local.v.computed ? terraform_data.late.output[name] : value
  }
  tenant = local.v.tenant_source == "data" ? data.keelson_tenant.shop.id : keelson_tenant.shop.name
}

resource "keelson_tenant" "shop" {
  name  = "shop"
  quota = local.v.quota == 0 ? null : { memory_bytes = "${local.v.quota}GiB" }
}

data "keelson_tenant" "shop" {
  name = keelson_tenant.shop.name
}

resource "keelson_image" "base" {
  name   = "base-${local.v.image}"
  url    = "http://127.0.0.1/os.qcow2"
  sha256 = sha256("os")
}

resource "keelson_network" "lan" {
  name    = "lan"
  tenant  = local.tenant
  domain  = local.v.domain
  subnets = [{ cidr = "10.1.0.0/24" }]
}

resource "keelson_volume" "spare" {
  name                = local.value.spare_name
  tenant              = local.tenant
  size_bytes          = "${local.v.spare_gib}GiB"
  replicas            = local.value.spare_replicas
  deletion_protection = local.v.is_protected
}

resource "keelson_virtual_machine" "db" {
  name    = "db"
  tenant  = local.tenant
  labels  = { release = local.value.label }
  compute = { vcpus = local.value.vcpus, memory_bytes = local.v.memory }
  disks = [
    {
      name       = "root"
      new_volume = { spec = { image = keelson_image.base.id, size_bytes = "${local.v.root_gib * 1024}MiB" } }
    },
    { name = "data", new_volume = { keep = local.v.is_kept, spec = { size_bytes = "1GiB" } } },
  ]
  interfaces = [{ name = "eth0", network = keelson_network.lan.id }]

  display_name = local.value.notes
  description  = local.value.notes == "" ? null : local.value.notes
}

resource "terraform_data" "provisioning" {
  triggers_replace = keelson_virtual_machine.db.status.interfaces[0].ip_addresses[0]
}
