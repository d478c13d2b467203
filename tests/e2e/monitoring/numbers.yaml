# 100,000 lines in a little more than 100 s. They are long enough for the kubelet to rotate the file.
apiVersion: v1
kind: Pod
metadata:
  name: numbers
spec:
  nodeName: w1
  restartPolicy: Never
  containers:
    - name: numbers
      image: registry.k8s.io/e2e-test-images/busybox:1.36.1-1
      command:
        - sh
        - -c
        - |
          for at in $(seq 0 1000 99000); do
            seq $((at + 1)) $((at + 1000)) | awk '{ printf "numbered %d .%0150d\n", $1, 0 }'
            sleep 1
          done
