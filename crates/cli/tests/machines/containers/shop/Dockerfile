FROM node:18
WORKDIR /home/node/shop
COPY . .
USER node
EXPOSE 3000
CMD ["node", "server.js"]
