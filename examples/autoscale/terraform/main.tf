# One server at Hetzner Cloud, with the name of the workspace. For another provider, replace the server and keep the output.

terraform {
  required_version = ">= 1.4"
  required_providers {
    hcloud = { source = "hetznercloud/hcloud", version = "~> 1.45" }
    tls    = { source = "hashicorp/tls", version = "~> 4.0" }
  }
}

variable "ssh_keys" {
  description = "Names of the project's SSH keys that may log in as root"
  type        = list(string)
}

variable "firewall_ids" {
  description = "Firewalls of the server. The node uses its public IP, so they must admit SSH and the other nodes"
  type        = list(number)
}

# The host key is created here, so that kbootstrap can verify its first connection. The private key is in the state, and in the
# user data, which pods can read from the metadata service unless you block that.
resource "tls_private_key" "host" {
  algorithm = "ED25519"
}

locals {
  host_key = trimspace(tls_private_key.host.public_key_openssh)
  cloud_config = {
    ssh_keys = {
      ed25519_private = tls_private_key.host.private_key_openssh
      ed25519_public  = local.host_key
    }
  }
}

resource "hcloud_server" "node" {
  name         = terraform.workspace
  server_type  = "cx23" # must have the pool's `cpu` and `memory`
  image        = "debian-12"
  location     = "nbg1"
  ssh_keys     = var.ssh_keys
  firewall_ids = var.firewall_ids
  user_data    = "#cloud-config\n${yamlencode(local.cloud_config)}"
}

output "machine" {
  description = "The line that kbootstrap reads"
  value       = "${hcloud_server.node.ipv4_address} ${local.host_key}"
}
