# A pod that serves Git repositories and files, and gives tests access to the node.
apiVersion: v1
kind: Pod
metadata: { name: tools }
spec:
  # Lets a test kill a container's processes.
  hostPID: true
  terminationGracePeriodSeconds: 0
  containers:
    - name: http
      image: localhost/convoy-tools:test
      command: [sh, -ec]
      args:
        - |
            rm -rf /volume/*
            mkdir -p /www/cgi-bin /www/gates /git /runs
            cat >/www/cgi-bin/git <<'EOF'
            #!/bin/sh
            GIT_PROJECT_ROOT=/git GIT_HTTP_EXPORT_ALL=1 exec git-http-backend
            EOF
            cat >/www/cgi-bin/record <<'EOF'
            #!/bin/sh
            echo "$QUERY_STRING" >>"/runs$PATH_INFO"
            printf 'Content-Type: text/plain\r\n\r\n'
            EOF
            chmod +x /www/cgi-bin/*
            exec httpd -f -p 80 -h /www
      readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1 }
      volumeMounts: [{ name: volume, mountPath: /volume }, { name: etcd, mountPath: /etcd }]
  volumes:
    - { name: volume, hostPath: { path: /var/lib/convoy-e2e, type: DirectoryOrCreate } }
    - { name: etcd, hostPath: { path: /var/lib/convoy-e2e-etcd, type: DirectoryOrCreate } }
