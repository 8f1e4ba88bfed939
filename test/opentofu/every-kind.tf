# Every kind, with unsorted sets, unusual spellings and omitted defaults. Version 2 changes each
# kind in place: its spec if that is possible, or else its labels.
variable "v" { default = 1 }
variable "webhook" {}

resource "keelson_setting" "heal" {
  name  = "replication.heal-after"
  value = "${90 * var.v}m"
}

resource "keelson_hardware_profile" "site" {
  name = "site"
  spec = jsonencode({ description = "<Site> ${var.v}" })
}

resource "keelson_node" "spare" {
  name    = "sim-c-01"
  labels  = { spare = "yes" }
  profile = keelson_hardware_profile.site.id
  taints = [
    { key = "spare-${var.v}", effect = "PreferNoSchedule" },
    { key = "old", effect = "PreferNoSchedule" },
  ]
}

resource "keelson_bridge" "vms" {
  name      = "br-vms"
  node      = "sim-a-01"
  mtu_bytes = 1500 * var.v
}

resource "keelson_storage_pool" "local" {
  for_each = toset(["sim-a-01", "sim-b-01"])
  name     = "local"
  labels   = { v = var.v }
  node     = each.key
  kind     = "file-thin"
  path     = "/pool/"
}

resource "keelson_storage_class" "gold" {
  name           = "gold"
  replicas       = 2
  replication    = { protocol = "C" }
  vm_disk_limits = { iops = 1000 * var.v }
  depends_on     = [keelson_storage_pool.local]
}

resource "keelson_backup_target" "nas" {
  name              = "nas"
  location          = "${abspath(path.root)}/backups/"
  recovery_key_wo   = sha256("test")
  max_jobs_per_node = var.v
}

resource "keelson_notification_target" "ops" {
  name          = "ops"
  url           = var.webhook
  group_seconds = 1800 * var.v
}

resource "keelson_tenant" "shop" {
  name                    = "shop"
  quota                   = { cpu_millis = 8000 * var.v, class_storage_bytes = { gold = "1.5TiB" } }
  allowed_storage_classes = [keelson_storage_class.gold.id]
}

resource "keelson_ssh_key" "laptop" {
  name       = "laptop"
  tenant     = keelson_tenant.shop.id
  public_key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA v${var.v}\r\n"
}

# Simulated nodes download nothing.
resource "keelson_image" "os" {
  name       = "os"
  labels     = { v = var.v }
  url        = "HTTP://127.0.0.1/os.qcow2"
  sha256     = "ABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABABAB"
  private    = var.v == 1
  depends_on = [keelson_storage_class.gold]
}

resource "keelson_network" "public" {
  name                 = "public"
  kind                 = "flat"
  physical_network     = "public"
  bridge_mappings      = [{ bridge = "bond0" }]
  shared_with_children = true
  subnets              = [{ cidr = "192.0.2.0/24", gateway = "192.0.2.1" }]
}

resource "keelson_network" "lan" {
  name     = "lan"
  tenant   = keelson_tenant.shop.id
  domain   = var.v == 1 ? "Shop.Internal" : null
  metadata = var.v == 1
  subnets = [
    { cidr = "10.1.0.0/24", gateway = "10.1.0.1", dhcp = {} },
    { cidr = "FD00:0::/64", gateway = "fd00::0001" },
  ]
}

resource "keelson_security_group" "web" {
  name             = "web"
  tenant           = keelson_tenant.shop.id
  machine_selector = "tier=web"
  rules            = [{ protocol = "tcp", from_port = 80 * var.v }, { groups = ["web"] }]
}

resource "keelson_router" "edge" {
  name     = "edge"
  tenant   = keelson_tenant.shop.id
  networks = [keelson_network.lan.id]
  exit     = { network = keelson_network.public.id, keep_sources = false }
  peers    = var.v == 1 ? [] : ["shop/other"]
}

resource "keelson_load_balancer" "front" {
  name   = "front"
  tenant = keelson_tenant.shop.id
  router = keelson_router.edge.id
  ports  = [{ protocol = "tcp", port = 443 }, { protocol = "tcp", port = 80 * var.v }]
}

resource "keelson_volume" "data" {
  name       = "data"
  tenant     = keelson_tenant.shop.id
  size_bytes = "${var.v}GB"
}

resource "keelson_snapshot" "nightly" {
  name   = "nightly"
  labels = { v = var.v }
  volume = keelson_volume.data.id
}

resource "keelson_volume" "again" {
  name            = "again"
  tenant          = keelson_tenant.shop.id
  source_snapshot = keelson_snapshot.nightly.id
}

resource "keelson_virtual_machine" "web" {
  name    = "web"
  tenant  = keelson_tenant.shop.id
  labels  = { tier = "web" }
  compute = { vcpus = var.v, tpm = true, firmware = "uefi-secure-boot", headless = false }
  rules = {
    affinities = [{
      target   = "virtual-machine"
      names    = ["template"]
      relation = "apart"
      strength = "preferred"
      weight   = 0.1
    }]
  }
  disks = [
    {
      name       = "root"
      new_volume = { spec = { size_bytes = "${3 * var.v}GiB", image = keelson_image.os.id } }
    },
    { name = "data", volume = keelson_volume.again.id },
  ]
  interfaces = [{
    name         = "eth0"
    network      = keelson_network.lan.id
    mac_address  = "52:54:00:AB:CD:EF"
    ip_addresses = ["FD00:0::9", "10.1.0.9"]
  }]
  cloud_init = { user_data = "#cloud-config\npackages: [nginx]\n", install_guest_agent = false }
  depends_on = [keelson_ssh_key.laptop]
}

resource "keelson_floating_ip" "www" {
  name            = "www"
  labels          = { v = var.v }
  tenant          = keelson_tenant.shop.id
  network         = keelson_network.public.id
  virtual_machine = keelson_virtual_machine.web.id
}

resource "keelson_virtual_machine" "template" {
  name       = "template"
  tenant     = keelson_tenant.shop.id
  run_policy = "halted"
  compute    = { vcpus = 1, memory_bytes = 1073741824 }
  disks      = [{ name = "root", new_volume = { spec = { size_bytes = "8MiB" } } }]
}

resource "keelson_vm_snapshot" "fresh" {
  name            = "fresh"
  labels          = { v = var.v }
  virtual_machine = keelson_virtual_machine.template.id
}

resource "keelson_schedule" "leap" {
  name           = "leap"
  cron           = "0  2 29 2 *"
  target         = keelson_backup_target.nas.id
  source_tenants = [keelson_tenant.shop.id]
  keep_last      = var.v
}
