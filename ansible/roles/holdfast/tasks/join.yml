---
- name: Report the pending join
  ansible.builtin.debug:
    msg: "{{ holdfast_node_name }} would join the cluster."
  changed_when: true
  when: ansible_check_mode

- name: Add this node
  when: not ansible_check_mode
  block:
    - name: Create a join token
      ansible.builtin.command:
        argv: [holdfast, node, add, "{{ holdfast_node_name }}", --json]
      delegate_to: "{{ _holdfast_seed }}"
      register: _holdfast_token
      changed_when: true
      no_log: true

    - name: Join the cluster
      ansible.builtin.command:
        argv: "{{ ['holdfast', 'join'] + _holdfast_identity + _holdfast_options }}"
        stdin: "{{ (_holdfast_token.stdout | from_json).token }}"
      changed_when: true
      no_log: true
  rescue:
    # no_log hides the reason. Standard error never contains the token.
    - name: Report why the node could not join
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr | default(ansible_failed_result.msg, true) }}"
