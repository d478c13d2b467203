          # The test appends this to the chart's Deployment.
          volumeMounts:
            - {name: orders, mountPath: /data}
            - {name: program, mountPath: /site/cgi-bin}
      volumes:
        - {name: orders, persistentVolumeClaim: {claimName: orders}}
        - {name: program, configMap: {name: program, defaultMode: 0755}}
      # As process 1, httpd ignores SIGTERM.
      terminationGracePeriodSeconds: 5
