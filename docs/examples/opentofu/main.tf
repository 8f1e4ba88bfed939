terraform {
  required_providers {
    keelson = { source = "keelson.io/keelson/keelson" }
  }
}

variable "vm_count" { default = 2 }
variable "vcpus" { default = 1 }

resource "keelson_tenant" "shop" {
  name  = "shop"
  quota = { memory_bytes = "64GiB" }
}

resource "keelson_network" "lan" {
  name    = "lan"
  tenant  = keelson_tenant.shop.name
  subnets = [{ cidr = "10.1.0.0/24", gateway = "10.1.0.1", dhcp = {} }]
}

resource "keelson_virtual_machine" "web" {
  count      = var.vm_count
  name       = "web-${count.index}"
  tenant     = keelson_tenant.shop.name
  labels     = { tier = "web" }
  compute    = { vcpus = var.vcpus, memory_bytes = "1GiB" }
  disks      = [{ name = "root", new_volume = { spec = { size_bytes = "10GiB" } } }]
  interfaces = [{ name = "eth0", network = keelson_network.lan.id }]
}

output "addresses" {
  value = keelson_virtual_machine.web[*].status.interfaces[0].ip_addresses[0]
}
