CREATE TABLE invoices (last_number bigint NOT NULL, fence bigint NOT NULL);
INSERT INTO invoices VALUES (0, 0);
