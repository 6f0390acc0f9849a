# /etc/holdfast-guard/guard.yaml of an integration server whose databases are those of ../bts-prod.yaml.
cluster: bts-prod
nodes: [10.77.0.11, 10.77.0.12, 10.77.0.13]        # each runs holdfast-web
certificates: /etc/holdfast-guard/nodes.pem        # each node's /var/lib/holdfast-web/certificate.pem, or their CA
token_file: /etc/holdfast-guard/token              # holdfast web token --role view
spread: 5s
lost_after: 1min
units:
  # In-process hosts hold connections and state: they begin anew when their databases are back.
  bts-processing: {needs: [msgbox, main], rule: recycle}
  bts-sending:    {needs: [msgbox, main], rule: recycle}
  # Receiving hosts take nothing in that they could not store, and go on when the others work.
  bts-receive-files: {needs: [msgbox, main], rule: pause, after: [bts-processing, bts-sending]}
  bts-receive-http:                                # frozen it could not answer 503: it pauses itself
    needs: [msgbox, main]
    rule: pause
    after: [bts-processing, bts-sending]
    pause:  [/opt/bts/bin/locations, disable, --all]
    resume: [/opt/bts/bin/locations, enable, --all]
