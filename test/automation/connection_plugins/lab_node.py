"""An Ansible connection to the nodes of the lab that $LAB names. Lab nodes have no SSH server."""

import base64
import os
from pathlib import Path

from ansible.plugins.connection import ConnectionBase
from holdfast_lab import Lab

DOCUMENTATION = """
name: lab_node
short_description: Run tasks on a lab node
options:
  remote_addr:
    description: The node name.
    vars:
      - name: inventory_hostname
      - name: ansible_host
"""


class Connection(ConnectionBase):
    transport = "lab_node"
    has_pipelining = True

    def _node(self):
        return Lab(os.environ["LAB"])[self.get_option("remote_addr")]

    def _connect(self):
        return self

    def exec_command(self, cmd, in_data=None, sudoable=True):
        super().exec_command(cmd, in_data=in_data, sudoable=sudoable)
        done = self._node().run(cmd, timeout=600, check=False, stdin=in_data or b"")
        return done.rc, done.out.encode(), done.err.encode()

    def put_file(self, in_path, out_path):
        self._node().put_file(in_path, out_path)

    def fetch_file(self, in_path, out_path):
        Path(out_path).write_bytes(base64.b64decode(self._node().run(["base64", in_path]).out))

    def close(self):
        """Each command has its own channel, so nothing stays open."""
